import * as ranges from "../ranges.js";
import type { MessageRecord } from "../store.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** How many messages of a conversation are kept when others are dropped. */
const keepMin = 100;
/** How many of a room's newest messages are kept, and how many older ones gather before they are evicted. */
const roomKeep = 500;
const roomBatch = 100;

type Needs = Pick<Core, "change" | "conversations" | "live" | "o" | "put">;

/** Counts the messages on the device, and evicts old ones above `messagesMax`. */
export class MessageCache {
  /** How many messages the store holds. */
  size = 0;

  readonly #core: Needs;
  #clock = 0;

  constructor(core: Needs) {
    this.#core = core;
  }

  /** Stores a message. */
  add(v: Conv, m: MessageRecord): void {
    this.size++;
    v.touched = ++this.#clock;
    this.#core.change().changes.messages.push(m);
  }

  /** Records that messages were removed from the store. */
  dropped(n: number): void {
    this.size = Math.max(this.size - n, 0);
  }

  /** Marks a conversation as recently used. */
  touch(v: Conv): void {
    v.touched = ++this.#clock;
  }

  /** Evicts old messages of the least recently used conversations, if there are more than `max`. */
  trim(max = this.#core.o.messagesMax): void {
    if (this.size <= max) return;
    const target = max * 0.9;
    for (const v of [...this.#core.conversations.values()].sort((a, b) => a.touched - b.touched)) {
      if (this.size <= target) return;
      // Messages stay until they are reported and acknowledged.
      this.#evict(v, Math.min(v.r.last - keepMin, v.r.confirmedDelivered, v.r.read), 1);
    }
  }

  /** Evicts a room's old messages, whether or not they were read. */
  trimRoom(v: Conv): void {
    if (v.room) this.#evict(v, v.r.last - roomKeep, roomBatch, v.r.pinnedMessages);
  }

  /** Evicts the messages up to a sequence that no screen shows, if there are at least `min`. */
  #evict(v: Conv, to: number, min: number, except: readonly number[] = []): void {
    const used = except.reduce((all, seq) => ranges.add(all, seq, seq), this.#core.live.onScreen(v.r.id));
    const unused = ranges.missing(used, 1, Math.min(to, v.r.tail, v.told, v.r.counted));
    const dropped = ranges.size(unused.flatMap((span) => ranges.within(v.r.held, ...span)));
    if (dropped < min || v.reading > 0 || v.r.doubt.length > 0) return;
    v.r.held = v.r.held.flatMap((span) => ranges.missing(unused, ...span));
    for (const span of unused) this.#core.change().cut(v.r.id, ...span);
    this.dropped(dropped);
    this.#core.put(v);
  }
}
