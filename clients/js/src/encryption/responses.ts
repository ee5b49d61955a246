// A response is a reaction or a vote. A device cannot decrypt those from before it joined the group, so it asks for them.
// Each user resends only their own, because nobody else can vouch for it. Each function runs within `Room.run`.
import type { Span } from "../store.js";
import { fromHex, toHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import type { Context } from "./context.js";
import { isSecret, isYoung, recordOf, type Plaintext } from "./plaintext.js";
import { closingDigest } from "./poll-count.js";
import { mark, owe, URGENT } from "./progress.js";
import { encodeMessage, fill, isWellFormed } from "./records.js";
import type { Request, Room } from "./room.js";
import { ignorePermanent } from "./server.js";
import { append, covering, same } from "./spans.js";
import { padded } from "./vault.js";

/** How many responses one comparison asks for, and at how many of the newest messages it looks. */
const missedMax = 10_000;
const comparedMax = 10_000;

/** The responses to one message that this device asks for. */
interface Missed {
  /** The hash of each sender, by digest. */
  readonly senders: Record<string, string>;
  /** When the device began to ask. */
  readonly at: number;
}

const prefixOf = (room: Room): string => room.prefix + "missed/";

/** Returns the user and digest of each encrypted response to a message. */
function listedResponses({ reactions, annotations }: wire.Amendment): { user: string; digest: string }[] {
  // A voter could otherwise overrule the poll's final counts.
  const votes = closingDigest(annotations) ? [] : (annotations.find((a) => a.type === wire.ANNOTATION_VOTE)?.encrypted ?? []);
  return [
    ...reactions.map(({ users, emoji }) => ({ user: users[0] ?? "", digest: /^🔒([0-9a-f]{32})$/u.exec(emoji)?.[1] ?? "" })),
    ...votes.map(({ user, digest }) => ({ user, digest: toHex(digest) })),
  ].filter(({ user, digest }) => user && digest);
}

/** Compares the stored responses with the server's list. */
export async function askForResponses(c: Context, room: Room): Promise<void> {
  const { r, vault, conversation } = room;
  let budget = missedMax;
  for (let from = Math.max(r.seq - comparedMax, 0) + 1; r.first > 0 && from <= r.seq && budget > 0;) {
    const page = await c.server.ask({ amendments: { conversation, from, to: r.seq } }, "amendments").catch(ignorePermanent);
    if (!page || page.to < from) break;
    const answered = page.amendments.filter((a) => listedResponses(a).length > 0);
    if (answered.length > 0) await c.catchUp(room).catch(ignorePermanent); // the group log may have some of them
    for (const a of answered) {
      const p = await recordOf(room, a.seq);
      if (isSecret(room, a.seq) && !p?.content && !p?.waiting) continue;
      const known = new Set([...(p?.reactions ?? []), ...(p?.annotations ?? [])].map(({ digest }) => digest));
      const lacking = listedResponses(a).filter(({ digest }) => !known.has(digest) && budget-- > 0);
      const senders = Object.fromEntries(lacking.map(({ user, digest }) => [digest, vault.hash(user)]));
      const key = prefixOf(room) + padded(a.seq);
      const old = await vault.get<Missed>(key);
      if (old || lacking.length > 0) vault.put(key, { senders, at: old?.at ?? c.server.now * 1000 } satisfies Missed);
    }
    from = page.to + 1;
  }
  await recountResponses(c, room);
  r.checkResponses = false;
  room.save();
}

/** Makes `wantResponses` cover the messages that still lack a response, and ends the requests that are too old. */
export async function recountResponses(c: Context, room: Room): Promise<void> {
  const lacking: Span[] = [];
  for await (const [key, { senders, at }] of room.vault.entries<Missed>(prefixOf(room))) {
    const seq = Number(key.slice(-16));
    const deleted = isSecret(room, seq) && !(await recordOf(room, seq));
    if (!deleted && isYoung(at, c.server.now) && Object.keys(senders).length > 0) append(lacking, seq);
    else room.vault.delete(key);
  }
  const want = covering(lacking);
  if (!same(want, room.r.wantResponses)) owe(room, URGENT);
  room.r.wantResponses = want;
}

/** Stores those responses of a resend that the server has listed for its authenticated sender. */
export async function takeResponses(c: Context, room: Room, sender: string, m: wire.ArchiveMessage): Promise<void> {
  const key = prefixOf(room) + padded(m.seq);
  const missed = isWellFormed(m) ? await room.vault.get<Missed>(key) : undefined;
  if (!missed) return;
  const wanted = (type: number) => (a: wire.ArchiveAmendment) =>
    a.content!.type === type && toHex(a.sender) === sender && missed.senders[toHex(a.digest)] === sender;
  const [amendments, annotations] = [m.amendments.filter(wanted(wire.CONTENT_REACTION)), m.annotations.filter(wanted(wire.CONTENT_VOTE))];
  if (amendments.length + annotations.length === 0) return;
  const p = isSecret(room, m.seq) ? await recordOf(room, m.seq) : await c.reader(room).target(m.seq);
  if (p) fill(room, p, { ...m, sender: fromHex(p.sender), digest: fromHex(p.digest), amendments, annotations });
  for (const { digest } of [...amendments, ...annotations]) delete missed.senders[toHex(digest)];
  room.vault.put(key, missed);
  room.r.recount = true;
  mark(room, "refresh", [[m.seq, m.seq]]);
}

/**
 * Returns a record with the user's latest reaction and vote for a message, if a device may have them. `refused` says that
 * one is held back. The user is never asked to approve that.
 */
export function ownResponses(c: Context, room: Room, q: Request, seq: number, p: Plaintext): { record?: Uint8Array; refused: boolean } {
  const { mls } = room.vault;
  const [me, key] = [room.vault.hash(c.me), fromHex(q.key)];
  let refused = false;
  function latest<T extends Pick<Plaintext["reactions"][number], "sender" | "at" | "audience">>(all: readonly T[]): T[] {
    const [own] = all.filter((x) => x.sender === me && isYoung(x.at ?? 0, c.server.now)).sort((a, b) => b.at! - a.at!);
    if (!own) return [];
    const { audience } = own;
    const allowed =
      q.userHash === me
        ? mls.isSibling(key)
        : !!audience && mls.decide(room.id, { audience, seq, key, userHash: q.userHash, sentAt: 0 }) === "resend";
    refused ||= !allowed;
    return allowed ? [{ ...own, audience: undefined }] : [];
  }
  const reactions = latest(p.reactions);
  const annotations = latest(p.annotations?.filter(({ type }) => type === wire.CONTENT_VOTE) ?? []);
  if (reactions.length + annotations.length === 0) return { refused };
  return { record: encodeMessage(seq, { at: p.at, sender: p.sender, digest: p.digest, edits: [], reactions, annotations }), refused };
}
