// Where encryption starts in a conversation. Plaintext from the server is shown only before that point.
import type { Conv } from "../core/conversation.js";
import type { Core } from "../core/core.js";
import { storedCount } from "../core/message-cache.js";
import * as ranges from "../ranges.js";
import type { Room } from "./room.js";

/** Notes that encryption starts at a sequence or before it. A server cannot move that to a later message. */
export function pin(room: Room, since: number): void {
  if (!since || (room.r.since && room.r.since <= since)) return;
  room.r.since = since;
  room.save();
}

/** Takes the start that the server reports. It cannot be in the future. */
export function pinReported(room: Room, { encryptedSince = 0, last }: { encryptedSince?: number; last: number }): void {
  pin(room, room.r.since ? encryptedSince : Math.min(encryptedSince, last + 1));
}

/**
 * Makes the core show a conversation as encrypted, and drops the messages after the start that it
 * took before the start was known, or while it ran without the layer. The layer has not checked
 * those, so they are read again.
 */
export function screen(core: Core, v: Conv, since: number): void {
  const { r } = v;
  if (!since || !v.stated) return;
  const from = Math.min(r.screened && r.screened <= since ? Infinity : since + 1, r.unscreened ?? Infinity);
  if (from === Infinity) return;
  r.screened = Math.min(r.screened || since, since);
  r.unscreened = undefined;
  r.encryptedSince = Math.min(r.encryptedSince || since, since);
  const to = Math.max(ranges.top(r.held), ranges.top(r.doubt));
  if (from <= to) {
    core.cache.dropped(storedCount(r, ranges.within(r.held, from, to)));
    core.change().cut(r.id, from, to);
    r.held = ranges.within(r.held, 1, from - 1);
    r.doubt = ranges.within(r.doubt, 1, from - 1);
    r.tail = Math.min(r.tail, Math.max(v.told, from - 1));
    v.tellable = Math.min(v.tellable, r.tail);
    v.untold.clear();
    v.previewDue = true;
    if (from <= v.told) core.note({ type: "amended", id: r.id, items: [], again: { from, to: v.told } });
  }
  if (r.preview && r.preview.seq >= from) r.preview = undefined;
  core.inbox.grown(v);
}
