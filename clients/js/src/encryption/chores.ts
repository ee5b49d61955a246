// The background work of a conversation that notes and device lists bring. Upkeep schedules it.
import { backoff, now } from "../core/clock.js";
import { openAnswers } from "./answers.js";
import { newKeys } from "./codes.js";
import type { Context } from "./context.js";
import { askFormerAuthors, isAskingDue } from "./former-ask.js";
import { reportMarked } from "./marked.js";
import { askForEdits } from "./missed-edits.js";
import { MlsError } from "./mls-errors.js";
import { isAsking, NOT_OWED, URGENT } from "./progress.js";
import { refresh } from "./refresh.js";
import { answerRequests, reconsider } from "./resender.js";
import { askForResponses } from "./responses.js";
import type { Room } from "./room.js";
import { sendNote } from "./sender.js";
import { isPermanent, Refused } from "./server.js";
import { covering, spansMax, subtract, toWire, union } from "./spans.js";
import { checkable, checkTicks } from "./ticks.js";
import { updateNotices } from "./trust.js";
import { showUnseen } from "./unseen.js";
import { askAgain, recount, survey } from "./wants.js";

/** Status notes are this far apart: in a small conversation, and in one with at least `largeMin` members. */
const noteEvery = 1_000;
const largeNoteEvery = 5 * 60_000;
const largeMin = 50;
/** How long a chore rests after the server has refused it. */
const refusedWait = 60_000;
/** After this many failures of a chore, the watermarks no longer wait for a status note. */
const patience = 3;

interface Chore {
  /** Returns when it has work, by the monotonic clock. It must be cheap, and the room may not be loaded. */
  due(c: Context, room: Room): number;
  run(c: Context, room: Room): Promise<void> | void;
}

const when = (needed: boolean): number => (needed ? 0 : Infinity);

function canSend(c: Context, room: Room): boolean {
  const v = c.core.conversations.get(room.id);
  return !!v && !v.r.left && !v.r.blocked && !room.r.peerErased;
}

const isBatched = (c: Context, room: Room): boolean =>
  room.r.owed !== URGENT && (c.core.conversations.get(room.id)?.r.size ?? 0) >= largeMin;

async function sendStatus(c: Context, room: Room): Promise<void> {
  const { r } = room;
  if (isAsking(r)) r.requestKeys ??= await newKeys().then(({ identity, recipient }) => ({ identity, recipient }));
  room.save();
  if (c.account.leaving) return;
  c.lists.updateStanding(); // a device that makes a new account key owes a note
  showUnseen(c.core, room);
  r.owedSince = NOT_OWED;
  const { surveyed, have, want, unseen, marked, requestKeys, outdated = [] } = r;
  await sendNote(c, room, {
    have: toWire(subtract(have, union(unseen, outdated)).slice(-spansMax)),
    want: toWire(want),
    wantResponses: toWire(r.wantResponses),
    unseen: toWire(covering(unseen)),
    read: Math.max(marked, 1), // 0 is from version 0.3, where all of `have` counts
    recipient: requestKeys?.recipient,
    handovers: c.vault.mls.handovers(c.server.now),
  });
  // Sending can read further messages, and the account key can be replaced meanwhile.
  Object.assign(r, { owed: r.owedSince, reported: Math.min(surveyed, r.seq), reportedAt: Date.now(), markedReported: marked });
  reportMarked(room);
  room.save();
}

/** In the order in which they run. */
const chores: Record<string, Chore> = {
  lists: { due: (c, room) => (canSend(c, room) ? c.lists.due(room) : Infinity), run: (c, room) => c.lists.update(room) },
  notices: { due: (c, { r }) => when(r.replacements < c.account.replacements), run: (c, room) => updateNotices(room, c.account) },
  survey: { due: (_, { r }) => when(r.since > 0 && r.surveyed < r.seq), run: survey },
  answers: { due: (_, { r }) => when(r.answers), run: openAnswers },
  again: { due: ({ lists }, { r }) => when(lists.standing !== "" && lists.standing !== r.askedAs), run: askAgain },
  recount: {
    due: (c, room) => when(room.r.recount || (isAsking(room.r) && !room.live(c.server).recounted)),
    async run(c, room) {
      await recount(c, room);
      room.live(c.server).recounted = true;
    },
  },
  edits: { due: (_, { r }) => when(!!r.imported && r.joined), run: askForEdits },
  responses: {
    due: ({ lists }, { r }) => when(!!r.checkResponses && r.joined && r.surveyed >= r.seq && lists.standing !== ""),
    run: askForResponses,
  },
  status: {
    due(c, room) {
      const { r } = room;
      if (r.owed === NOT_OWED || !r.joined || r.surveyed < r.seq || c.account.leaving || !canSend(c, room)) return Infinity;
      const wait = Math.min(r.reportedAt - Date.now(), 0) + (isBatched(c, room) ? largeNoteEvery : noteEvery);
      return wait > 0 ? now() + wait : 0;
    },
    run: sendStatus,
  },
  former: { due: (c, room) => when(canSend(c, room) && isAskingDue(c, room)), run: askFormerAuthors },
  refresh: { due: (_, { r }) => when(r.refresh.length > 0), run: refresh },
  reconsider: { due: (_, { r }) => when(r.repinned.length > 0), run: (_, room) => reconsider(room) },
  requests: {
    due: (c, room) => (room.r.requests && room.r.joined && canSend(c, room) ? room.live(c.server).answerAt : Infinity),
    async run(c, room) {
      const wait = await answerRequests(c, room);
      room.live(c.server).answerAt = room.r.requests ? now() + wait : 0;
    },
  },
  ticks: {
    due: (c, room) =>
      when(!room.r.membersStale && (room.r.recheck.length > 0 || checkable(c.core, room) > room.r.checked) && c.isCurrent(room)),
    run: (c, room) => checkTicks(c.core, room),
  },
};

function dueOf(c: Context, room: Room, name: string): number {
  return Math.max(chores[name]!.due(c, room), room.live(c.server).retries.get(name)?.at ?? 0);
}

/** Returns when the next chore is due. */
export function choresDue(c: Context, room: Room): number {
  return c.identity.known && c.account.r.supported ? Math.min(...Object.keys(chores).map((name) => dueOf(c, room, name))) : Infinity;
}

/** Runs the chores that are due, within `Room.run`. One that fails backs off by itself, so that it delays no message. */
export async function doChores(c: Context, room: Room): Promise<void> {
  const { retries } = room.live(c.server);
  for (const [name, chore] of Object.entries(chores)) {
    if (dueOf(c, room, name) > now()) continue;
    try {
      await chore.run(c, room);
      retries.delete(name);
    } catch (e) {
      if (e instanceof MlsError || !c.server.session.open) throw e;
      const failures = isPermanent(e) ? patience : (retries.get(name)?.failures ?? 0) + 1;
      const wait = isPermanent(e) ? refusedWait : Math.max(backoff(failures - 1), e instanceof Refused ? e.error.retryAfterMs : 0);
      retries.set(name, { failures, at: now() + wait });
    }
  }
}

/**
 * Returns up to which sequence the user's watermarks may rise. A status note goes first: otherwise an author would
 * take the watermark for the receipt of an older device, and not resend.
 */
export function markable(c: Context, room: Room): number {
  const { r } = room;
  const live = room.live(c.server);
  const failing = ["survey", "status"].some((name) => (live.retries.get(name)?.failures ?? 0) >= patience) || live.failures >= patience;
  const refused = live.refusedAt === c.core.conversations.get(room.id)?.r.version;
  if (c.account.r.supported === false || failing || refused || !canSend(c, room)) return Infinity;
  return Math.max(r.owed === NOT_OWED || isBatched(c, room) ? r.surveyed : r.reported, r.since - 1);
}

/** Whether a status note is about to be sent. */
export function isReporting(c: Context, room: Room): boolean {
  return c.identity.known && !!c.account.r.supported && dueOf(c, room, "status") <= now() + noteEvery;
}
