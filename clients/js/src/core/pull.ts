import * as ranges from "../ranges.js";
import { isRetry } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { backoff, now } from "./clock.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";
import { batchMax, readBatch, type Read } from "./read-batch.js";
import type { Answer, Session } from "./session.js";

/** How many messages the server gives in one page. */
export const pageMax = 200;
/** How many conversations are read at once. */
const pullsMax = 4;
/** A device that has missed more messages of a room reads only this many of the newest. */
const roomPage = 50;

/** What was asked for, and how things stood then. */
interface Asked {
  readonly doubt: number;
  /** More was missed than is read: the newest page, and a hole. */
  readonly jump: boolean;
  readonly last: number;
  readonly tail: number;
  /** For the list. */
  readonly preview: boolean;
  readonly amended: number;
  /** 0 for an encrypted conversation: its reads can wait for the layer, which has its own limit. */
  readonly slots: number;
}

/** Reads what conversations lack. */
export class Puller {
  #queue: Conv[] = [];

  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  clear(): void {
    this.#queue = [];
  }

  /** Moves a conversation that is on screen to the front of the queue. */
  hurry(id: string): void {
    const at = this.#queue.findIndex((v) => v.r.id === id);
    if (at > 0) this.#queue.unshift(...this.#queue.splice(at, 1));
  }

  /** Has the last messages of conversations read. */
  previews(ids: readonly string[]): void {
    for (const id of ids) {
      const v = this.#core.conversations.get(id);
      if (!v || v.r.left || v.r.last === 0 || v.preview) continue;
      v.previewDue = true;
      this.want(v);
    }
  }

  /** Has a conversation read if something of it is missing: each has at most one
   * request on its way or waiting. */
  want(v: Conv): void {
    const s = this.#core.session;
    if (!s || v.pulling || !v.stated || !this.#core.holds(v) || !lacks(v)) return;
    v.pulling = true;
    if (this.#core.live.onScreen(v.r.id).length > 0) this.#queue.unshift(v);
    else this.#queue.push(v);
    this.more(s);
  }

  /** Begins reading while there is room. */
  more(s: Session): void {
    // The server batches pages into one WebSocket message, which on a slow link could take longer than two heartbeats.
    const most = s.o.watchdog.slow ? 1 : pullsMax;
    // A long queue is read in batches, each of which also costs only one write to the store and one render.
    const long = most > 1 && s.pulling < most && this.#queue.length > pullsMax;
    const batch: Read[] = [];
    for (let n = this.#queue.length; n > 0 && s.pulling < (long ? batchMax : most) && s.open; n--) {
      const v = this.#queue.shift()!;
      if (now() < v.pullAt) {
        this.#queue.push(v);
        this.#core.attend(v.pullAt);
        continue;
      }
      const read = this.#pull(s, v);
      if (long && !v.r.encryptedSince) batch.push([v.r.id, ...read]);
      else s.ask(...read);
    }
    readBatch(s, this.#core.gate.pins, batch);
  }

  /** Returns the request for one part of what a conversation lacks, and what takes its answer. */
  #pull(s: Session, v: Conv): [Init<wire.Request>, Answer] {
    const { r } = v;
    const { id, last, tail, amended } = r;
    const doubt = ranges.top(r.doubt);
    const missing = ranges.missing(r.held, r.tail + 1, r.left ? r.tail : last);
    const conversation = fromHex(id);
    const newest = ranges.run(r.held, last);
    const jump = doubt === 0 && ranges.size(missing) > (v.room ? roomPage : this.#core.o.catchUpMax);
    let q: Init<wire.Request>;
    if (doubt > 0) q = { history: { conversation, to: doubt, backward: true, limit: pageMax } };
    else if (jump) q = { history: { conversation, to: last, backward: true, limit: v.room ? roomPage : pageMax } };
    else if (missing[0] !== undefined) q = { history: { conversation, from: missing[0][0], to: missing[0][1], limit: pageMax } };
    else if (v.stale) q = this.#core.amender.ask(v);
    else if (v.membersStale && !r.left) q = { members: { conversation } };
    // The last message, and if the user can not see that one, a page of those before.
    else if (newest && newest[0] > 1) q = { history: { conversation, to: newest[0] - 1, backward: true, limit: pageMax } };
    else q = { history: { conversation, to: last, backward: true, limit: 1 } };
    const preview = q.history !== undefined && doubt === 0 && !jump && !missing[0];
    if (preview) v.previewDue = false;
    const asked = { doubt, jump, last, tail, amended, preview: preview && !newest, slots: r.encryptedSince && this.#core.o.encryption && !q.members ? 0 : 1 };
    s.pulling += asked.slots;
    return [q, (m) => void this.#answered(s, v, m, asked)];
  }

  async #answered(s: Session, v: Conv, m: wire.ServerMessage | undefined, asked: Asked): Promise<void> {
    const { incarnation } = this.#core.meta;
    const here = () => this.#core.session === s && this.#core.holds(v) && this.#core.meta.incarnation === incarnation;
    let again = false;
    if (m && here()) {
      try {
        again = await this.#pulled(v, m, asked, here);
      } catch (e) {
        this.#core.storeBroke(e);
        return;
      }
    }
    if (this.#core.session !== s) return; // detaching has settled the rest
    s.pulling -= asked.slots;
    v.pulling = false; // only now: what came is not reason enough to ask again
    if (again || v.r.last > asked.last || v.previewDue || v.membersStale || v.stale) this.want(v);
    this.more(s);
  }

  /** Takes the answer, and returns whether to go on. */
  async #pulled(v: Conv, m: wire.ServerMessage, { doubt, jump, tail, amended, preview }: Asked, here: () => boolean): Promise<boolean> {
    const { inbox, restorer, amender } = this.#core;
    if (m.members) {
      inbox.takeMembers(v, m.members);
    } else if (m.amendments) {
      amender.take(v, m.amendments);
    } else if (m.page && doubt > 0) {
      await restorer.compare(v, m.page, doubt, amended, here);
    } else if (m.page) {
      inbox.takePage(v, m.page, amended);
      v.previewDue ||= preview && v.holds(v.r.last) && !v.preview;
      const run = ranges.run(v.r.held, v.r.last);
      if (jump && run && run[0] > v.r.tail) {
        v.r.tail = run[1]; // and a hole stays behind
        this.#core.put(v);
      }
      // A page that brings nothing is not asked for again until something comes.
      // Progress counts from the request: a receipt or push may have filled the gap since.
      return v.r.tail > tail;
    } else if (m.error) {
      if (!isRetry(m.error.code)) {
        restorer.forgetDoubt(v);
        v.membersStale = false;
        if (v.reread) v.sure = v.r.amended; // until the next session
        v.reread = undefined;
        return false;
      }
      v.pullAt = now() + Math.max(backoff(1), m.error.retryAfterMs);
    }
    return true;
  }
}

/** Whether a conversation has something to read. */
function lacks(v: Conv): boolean {
  const { r } = v;
  const preview = v.previewDue && !v.preview && (ranges.run(r.held, r.last)?.[0] ?? r.last + 1) > 1;
  return r.doubt.length > 0 || v.stale || !r.left && (v.membersStale || r.tail < r.last || preview);
}
