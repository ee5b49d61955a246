// A message is unseen if it was unread while this device could not read it. The read mark can pass its placeholder, so status
// notes report it to its author, and it counts as unread again when it arrives.
import type { Core } from "../core/core.js";
import { run, within } from "../ranges.js";
import type { Span, UnseenReply } from "../store.js";
import type * as wire from "../wire/schema.js";
import { BATCHED, owe, URGENT } from "./progress.js";
import type { Room } from "./room.js";
import { intersect, same, subtract, union } from "./spans.js";

/** How many spans are kept of each set, the newest first. */
const keptMax = 1_024;

const spansOf = (replies: readonly UnseenReply[]): Span[] =>
  union(
    [],
    replies.map(({ seq }) => [seq, seq]),
  );

function setUnseen(room: Room, unseen: Span[], urgency: number): void {
  if (same(unseen, room.r.unseen)) return;
  room.r.unseen = unseen;
  room.r.unseenReplies &&= room.r.unseenReplies.filter(({ seq }) => run(unseen, seq));
  owe(room, urgency);
  room.save();
}

/** Adds messages of other users, except those that another device of the user has shown. */
export function addUnseen(room: Room, spans: readonly Span[]): void {
  const { unseen, elsewhere } = room.r;
  setUnseen(room, union(unseen, subtract(spans, elsewhere)).slice(-keptMax), URGENT);
}

/** Adds those that are unread. The mark that was sent decides, because the app may already have marked their placeholders read. */
export function addUnread(core: Core, room: Room, spans: readonly Span[]): void {
  const v = core.conversations.get(room.id);
  addUnseen(room, within(union([], spans), (v ? Math.max(v.r.confirmedRead, v.sentRead) : 0) + 1, Infinity));
}

export function dropUnseen(room: Room, spans: readonly Span[]): void {
  setUnseen(room, subtract(room.r.unseen, spans).slice(-keptMax), BATCHED);
}

/** Records the thread of an unseen message that has arrived, if the timeline does not show it. */
export function placeUnseen({ r }: Room, seq: number, { thread: root, threadOnly }: wire.Content): void {
  if (!threadOnly || !(root > 0 && root < seq) || !run(r.unseen, seq)) return;
  r.unseenReplies = [...(r.unseenReplies ?? []).filter((x) => x.seq !== seq), { seq, root }].sort((a, b) => a.seq - b.seq).slice(-keptMax);
}

/** Records what another device of the user has shown. Its note can precede the survey and the resend that would add those messages. */
export function heldElsewhere(room: Room, have: readonly Span[]): void {
  room.r.elsewhere = union(room.r.elsewhere, have).slice(-keptMax);
  dropUnseen(room, have);
  room.save();
}

/**
 * Passes the unseen messages that have arrived to the core's unread counts. It already has those that no mark has passed.
 * A message has arrived once the core holds no placeholder for it. `replaced` names those that the core has just been given.
 */
export function showUnseen(core: Core, room: Room, replaced: readonly Span[] = []): void {
  const v = core.conversations.get(room.id);
  if (!v?.stated || v.r.left || (room.r.unseen.length === 0 && !v.r.unseen && !v.r.unseenReplies)) return;
  const { unseen, unseenReplies = [], have, refresh } = room.r;
  const before = spansOf(v.r.unseenReplies ?? []);
  const placeholders = subtract(refresh, union(union(replaced, before), v.r.unseen ?? [])); // `refresh` may cover some that are counted
  const arrived = subtract(intersect(unseen, have), placeholders);
  const isPassed = ({ seq, root }: UnseenReply) =>
    seq <= Math.max(v.r.read, v.r.threadRead ?? 0) && !v.statedThreads.some((t) => t.root === root && t.first <= seq && seq <= t.last);
  const replies = unseenReplies.filter((reply) => run(arrived, reply.seq) && isPassed(reply));
  const counted = subtract(within(arrived, 1, v.r.read), spansOf(unseenReplies));
  setUnseen(room, subtract(unseen, subtract(arrived, union(counted, spansOf(replies)))).slice(-keptMax), URGENT);
  if (same(counted, v.r.unseen ?? []) && same(spansOf(replies), before)) return;
  v.r.unseen = counted.length > 0 ? counted : undefined;
  v.r.unseenReplies = replies.length > 0 ? replies : undefined;
  core.put(v);
}
