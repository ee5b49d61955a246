import * as ranges from "../ranges.js";
import type { ConversationRecord, MessageRecord, Span } from "../store.js";
import * as wire from "../wire/schema.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** How many messages of a conversation are kept when others are dropped, if `messagesMax` allows that many. */
const keepMax = 100;
/** How many of a room's newest messages are kept, and how many older ones gather before they are evicted. */
const roomKeep = 500;
const roomBatch = 100;

type Needs = Pick<Core, "change" | "conversations" | "gate" | "live" | "meta" | "o" | "put">;

/** Returns how many messages some held ranges have. */
export function storedCount(r: ConversationRecord, held: readonly Span[]): number {
  const readable = held.flatMap((span) => ranges.missing(r.withheld?.spans ?? [], ...span));
  return ranges.size(readable.flatMap((span) => ranges.missing(r.hidden, ...span)));
}

/** Counts the messages on the device, and evicts old ones above `messagesMax`. */
export class MessageCache {
  /** The sum of `storedCount` over all held ranges. Messages that a restore has put in doubt do not count. */
  size = 0;

  readonly #core: Needs;
  #clock = 0;
  /** After a pass that could not reach the limit, how many messages are added before the next. */
  #rest = 0;

  constructor(core: Needs) {
    this.#core = core;
  }

  /** Stores a message. */
  add(m: MessageRecord): void {
    this.size++;
    this.#rest--;
    this.#core.change().changes.messages.push(m);
  }

  /** Records that messages were removed from the store. */
  dropped(n: number): void {
    this.size = Math.max(this.size - n, 0);
  }

  /** Marks a conversation as recently used. */
  touch(v: Conv): void {
    v.r.viewedAt = this.#clock = Math.max(this.#clock + 0.001, Date.now());
  }

  /** Evicts old messages of the least recently used conversations, if there are more than `max`. */
  trim(max = this.#core.o.messagesMax): void {
    if (this.size <= max || (max > 0 && this.#rest > 0)) return;
    const target = max * 0.9;
    const all = [...this.#core.conversations.values()].sort((a, b) => (a.r.viewedAt ?? 0) - (b.r.viewedAt ?? 0) || a.r.active - b.r.active);
    const keep = Math.min(Math.ceil(this.#core.o.messagesMax / 2 / all.length), keepMax);
    for (const v of all) {
      if (this.size <= target) return;
      this.evict(v, v.r.last - keep, 1);
    }
    // What is on screen becomes evictable without a new message, so it is no reason to rest.
    const shown = all.reduce((n, v) => n + ranges.size(this.#core.live.onScreen(v.r.id)), 0);
    if (this.size - shown > max && all.every((v) => v.reading === 0 && v.told >= v.r.tail)) this.#rest = max / 10;
  }

  /** Evicts a room's old messages, whether or not they were read. */
  trimRoom(v: Conv): void {
    if (v.room) this.evict(v, v.r.last - roomKeep, roomBatch, v.r.pinnedMessages);
  }

  /** Evicts the messages up to a sequence that no screen shows, if there are at least `min`. */
  evict(v: Conv, to: number, min: number, except: readonly number[] = []): void {
    const { gate, live, meta } = this.#core;
    const { id, encryptedSince, left } = v.r;
    let used = except.reduce((all, seq) => ranges.add(all, seq, seq), live.onScreen(id));
    // A decrypted message can be read again only by a member whose key store has it.
    if (encryptedSince && meta.encryption) used = ranges.add(used, encryptedSince, left ? to : (gate.layer?.copiedAfter(id) ?? to));
    const unused = ranges.missing(used, 1, Math.min(to, v.r.tail, v.told, v.r.counted));
    const dropped = storedCount(
      v.r,
      unused.flatMap((span) => ranges.within(v.r.held, ...span)),
    );
    if (dropped < min || v.reading > 0 || v.r.doubt.length > 0) return;
    if (v.r.kind !== wire.CONVERSATION_CHANNEL) v.r.delivered = Math.max(v.r.delivered, v.durable); // `prefix` continues from here
    v.r.held = v.r.held.flatMap((span) => ranges.missing(unused, ...span));
    for (const span of unused) this.#core.change().cut(v.r.id, ...span);
    this.dropped(dropped);
    this.#core.put(v);
  }
}
