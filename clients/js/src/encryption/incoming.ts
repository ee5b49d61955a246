// Translates pushes and replies in place. Each function runs within `Room.run`.
import type { Translated } from "../core/conversation.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { belongs } from "./authors.js";
import type { Context } from "./context.js";
import { hide } from "./expiry.js";
import { contradicts } from "./files.js";
import {
  bodyOf,
  forget,
  hasExpired,
  isSecret,
  isYoung,
  lacksEntry,
  NONE,
  recordsAt,
  replyTarget,
  translateAmendment,
  translateMessage,
  type Plaintext,
} from "./plaintext.js";
import { forgetAmended } from "./reader.js";
import type { Room } from "./room.js";
import { ignorePermanent, Refused } from "./server.js";
import { checkThread, completeThread } from "./threads.js";

const needsKeys = (room: Room, w: wire.Message): boolean => w.kind === wire.KIND_CIPHERTEXT && !w.deleted && isSecret(room, w.seq);

/** Returns the records of messages, after catching up if they lack something. */
async function recordsFor(
  c: Context,
  room: Room,
  seqs: readonly number[],
  lacks: (i: number, p: Plaintext | undefined) => boolean,
): Promise<(Plaintext | undefined)[]> {
  const records = await recordsAt(room, seqs);
  if (!records.some((p, i) => lacks(i, p))) return records;
  await c.catchUp(room);
  return recordsAt(room, seqs);
}

/** Lists the members again if an author is not known as one, or if the server calls someone erased who may be one. */
async function checkAuthors(
  c: Context,
  room: Room,
  all: readonly (wire.Message | wire.Amendment)[],
  records: readonly (Plaintext | undefined)[],
): Promise<void> {
  const unknown = () =>
    records.some((p) => p && [p, ...p.reactions, ...(p.annotations ?? [])].some((x) => x.stranger && !belongs(room, c.me, x.sender)));
  const erased = all.some((w, i) => {
    const p = records[i];
    if (!p) return false;
    const authors = [...(w.reactions.some((r) => r.users.includes("")) ? p.reactions : []), ...("from" in w && w.from === "" ? [p] : [])];
    return authors.some((x) => room.nameOf(x.sender) !== undefined) || ("mentions" in w && w.mentions.includes(""));
  });
  if (erased || unknown()) await room.listMembers(c.server, c.me).catch(ignorePermanent);
  if (unknown()) await c.catchUp(room); // the author may have left since
}

export async function messages(c: Context, room: Room, all: readonly Translated[], preview = false): Promise<void> {
  for (const w of all) if (w.deleted) await forget(room, w.seq, w.seq);
  const records = await recordsFor(
    c,
    room,
    all.map((w) => w.seq),
    (i, p) => {
      const w = all[i]!;
      if (needsKeys(room, w) && p?.at !== w.at && (w.seq > room.r.seq || !c.isCurrent(room) || room.live(c.server).entries < 0))
        return true;
      return lacksEntry(room, p, needsKeys(room, w) && w.editedAt ? w.data : undefined, w);
    },
  );
  await checkAuthors(c, room, all, records);
  for (const [i, w] of all.entries()) {
    // Reporting it as unreadable would be final.
    if (needsKeys(room, w) && w.seq > room.r.seq) throw Refused.as("unavailable", `the group log ends before message ${w.seq}`);
    let p = records[i];
    if (hasExpired(room, p)) {
      hide(c.core, room.id, w.seq);
      p = undefined;
    }
    if (p?.content?.files.length && (await contradicts(room, p.content.files))) p = { ...p, content: undefined, invalid: true };
    translateMessage(room, c.me, w, p, preview);
    // The survey corrects this guess.
    const wanted = w.seq > room.r.surveyed && w.from !== "" && isYoung(w.at, c.server.now);
    // An own message is requested too, but no device may have it.
    if (w.unreadable === "history" && c.account.r.supported && w.from !== c.me) w.waiting = p?.waiting ?? wanted;
    if (p?.content && !w.unreadable) await checkThread(room, w, p.content);
    if (w.replyTo > 0 && p?.content) w.replyTo = await replyTarget(room, w.seq, p.content);
  }
}

async function amendments(c: Context, room: Room, all: readonly wire.Amendment[]): Promise<void> {
  const records = await recordsFor(
    c,
    room,
    all.map((a) => a.seq),
    (i, p) => {
      const a = all[i]!;
      return lacksEntry(room, p, isSecret(room, a.seq) ? a.body?.data : undefined, a);
    },
  );
  await checkAuthors(c, room, all, records);
  all.forEach((a, i) => translateAmendment(room, c.me, a, records[i]));
}

export async function push(c: Context, room: Room, { message, amendment, expired }: wire.ServerMessage): Promise<void> {
  if (message) {
    if (c.isCurrent(room)) c.reader(room).push(message);
    await messages(c, room, [message]);
  } else if (amendment) {
    if (amendment.deleted) await forget(room, amendment.seq, amendment.seq);
    await amendments(c, room, [amendment]);
  }
  for (const { from, to } of expired?.ranges ?? []) await forget(room, from, to);
}

export async function preview(c: Context, room: Room, w: wire.Message): Promise<void> {
  await messages(c, room, [w], true);
  if (isSecret(room, w.seq)) Object.assign(w, { text: w.text.slice(0, 256).replace(/\p{Cs}$/u, ""), data: NONE, metadata: "", card: "" });
}

export async function page(c: Context, room: Room, { items }: wire.Page): Promise<void> {
  for (const { withheld } of items)
    if (withheld?.reason === wire.HIDDEN || withheld?.reason === wire.EXPIRED) await forget(room, withheld.from, withheld.to);
  await messages(
    c,
    room,
    items.flatMap((i) => i.message ?? []),
  );
}

export async function threadPage(c: Context, room: Room, q: Init<wire.GetThread>, reply: wire.ThreadPage): Promise<void> {
  await completeThread(c, room, q, reply);
  await messages(c, room, reply.root ? [reply.root, ...reply.replies] : reply.replies);
}

export async function amendmentPage(c: Context, room: Room, reply: wire.Amendments): Promise<void> {
  await forgetAmended(room, reply);
  await amendments(c, room, reply.amendments);
}

export async function edits(c: Context, room: Room, seq: number, reply: wire.Edits): Promise<void> {
  if (!isSecret(room, seq)) return;
  const [p] = await recordsFor(c, room, [seq], (_, record) => reply.bodies.some((b) => !bodyOf(room, record, b.data)));
  // The order is that in which they were decrypted.
  const times = new Map(reply.bodies.map(({ data, at }) => [bodyOf(room, p, data), at]));
  const bodies = p?.content ? [p.content, ...p.edits] : [];
  reply.bodies = bodies.flatMap((body) =>
    times.has(body) ? { text: body.text, data: body.data, at: times.get(body)!, card: "", failed: false } : [],
  );
}
