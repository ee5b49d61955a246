import * as ranges from "../ranges.js";
import type { ConversationRecord } from "../store.js";
import { isRetry } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { backoff, now } from "./clock.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";
import type { Session } from "./session.js";

/** Acknowledgements are at least so far apart. */
const marksWait = 1_000;
/** How long the delivered mark of an open conversation waits for the read mark, so that one request carries both. */
const readWait = 250;
/** The time between two marks of a room. */
const roomWait = 30_000;
/** The age of unconfirmed marks at which the next request confirms them. With `marksWait`, it limits the requests without an ID. */
const confirmWait = 10_000;
/** How many marks an acknowledgement has at most. */
const marksMax = 256;
/** How many messages are looked at to count what is behind a mark. */
const countMax = 1_000;

/** Tells the server what has arrived here, and what the user has seen. */
export class Marks {
  /** By conversation ID, while `markUnread` runs: the value of the unread flag to send next, and the result that its calls share. */
  readonly flags = new Map<string, { next?: boolean | undefined; done?: Promise<void> }>();
  /** With marks that the server does not know. */
  readonly #unmarked = new Set<Conv>();
  /** With marks that were sent in this session, and that no reply has confirmed. One request can carry all. */
  readonly #unconfirmed = new Set<Conv>();
  #sentAt = -Infinity;
  /** From when the next request has an ID; 0 after a refusal, which needs that request even without new marks. */
  #confirmAt = Infinity;
  /** After a refusal, nothing is sent before this time. */
  #retryAt = 0;

  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Whether there are marks that a pause or a close waits for. */
  get waiting(): boolean {
    return this.#unmarked.size > 0 || (this.#unconfirmed.size > 0 && this.#inDoubt);
  }

  /** Whether the marks that were sent have been refused, or are so recent that they still may be. */
  get #inDoubt(): boolean {
    return this.#confirmAt === 0 || now() < this.#sentAt + confirmWait;
  }

  /** Says that the user has seen everything up to a sequence. */
  async read(v: Conv, seq: number, timelineOnly = false): Promise<void> {
    const { r } = v;
    seq = Math.min(Math.floor(seq), r.last);
    const seen = this.#see(v, seq);
    this.#core.gate.layer?.marked(r.id, seq);
    if (!(seq > r.read)) return seen;
    r.timelineOnly = timelineOnly;
    r.read = seq;
    r.markedUnread = false;
    if (r.preferred?.markUnread) r.preferred = { ...r.preferred, markUnread: false };
    const flag = this.flags.get(r.id);
    if (flag) flag.next = false; // this mark may reach the server before the flag that it must clear
    v.clearIfRead();
    const behind = ranges.within(r.held, seq + 1, r.counted);
    // In a room, more messages arrive before the mark is stored, and every state is behind the mark.
    if (v.room) r.since = r.since.filter((t) => t.seq > seq);
    const counts = v.room ? v.snapshot() : r;
    this.#core.put(v);
    await Promise.all([this.#core.committed(), seen]);
    await this.#count(v, seq, behind, counts);
  }

  /** Takes the unseen messages up to a sequence out of the unread count. */
  async #see(v: Conv, seq: number): Promise<void> {
    const unseen = v.r.unseen ?? [];
    const seen = ranges.within(unseen, 1, seq);
    if (seen.length === 0) return;
    v.r.unseen = ranges.within(unseen, seq + 1, Infinity);
    await this.seen(v, seen);
  }

  /** Stores that messages are no longer unseen. If the layer cannot store that, it counts them again. */
  async seen(v: Conv, seen: readonly (readonly [number, number])[]): Promise<void> {
    const { gate, o } = this.#core;
    this.#core.put(v);
    const layer = gate.layer ?? (o.encryption ? await gate.load().catch(() => undefined) : undefined);
    await Promise.all([this.#core.committed(), layer?.seen(v.r.id, seen).catch(() => {})]);
  }

  /** Follows with the counts: what counts up to the mark is what counts in all, less
   * what the messages behind it add. Where the device does not hold all of those, the
   * server's answer brings the counts. */
  async #count(v: Conv, seq: number, behind: readonly (readonly [number, number])[], counts: ConversationRecord): Promise<void> {
    const { r } = v;
    const held = ranges.size(behind);
    let [counting, own] = [0, 0];
    const shares = [];
    const { since, amended } = r;
    const [came, known] = [counts.since.length, !v.stale];
    if (held <= countMax) {
      for (const [from, to] of behind) {
        for (const m of await this.#core.messages(r.id, from, to, countMax)) {
          const t = this.#core.inbox.tallyOf(m, 0);
          if (t.counts) counting++;
          if (t.counts && t.own) own++;
          shares.push(m.deleted ? { gone: t.counts && !t.own ? 1 : 0 } : this.#core.waiting.shareOf(v, m, 1));
        }
      }
    }
    const still = known && v.r === r && r.read === seq && r.since === since && since.length === came && r.amended === amended &&
      ranges.within(r.hidden, seq + 1, r.counted).length === 0; // they count, and are not here
    if (still && counts.counted === seq + held && counts.ordinal >= counting && held <= countMax) {
      r.readOrdinal = counts.ordinal - counting;
      r.ownAtRead = counts.own - own;
      v.recount(shares);
      this.#core.put(v);
    } else if (!v.room) { // a room's counts come with the state that follows its mark
      this.#core.inbox.askState(v);
    }
    this.due(v);
  }

  /** Has the marks of a conversation sent: at once, or together with others when some
   * were sent just now. */
  due(v: Conv): void {
    this.#core.threadMarks.due(v);
    const mark = this.#markOf(v);
    if (!mark) return;
    if (!v.room) {
      if (mark.read > Math.max(v.r.confirmedRead, v.sentRead)) v.markAt = 0;
      else if (!this.#unmarked.has(v) && this.#core.live.watches(v.r.id)) v.markAt = now() + readWait;
    }
    this.#unmarked.add(v);
    if (this.#core.session) this.#core.attend(Math.max(now(), this.#sentAt + marksWait, v.markAt));
  }

  /** Ends the wait of a room's mark, because its screen has closed. */
  hurry(id: string): void {
    const v = this.#core.conversations.get(id);
    if (!v?.markAt) return;
    v.markAt = 0;
    this.due(v);
  }

  /**
   * Sends the marks that the server does not know. They normally go without a request ID, so the server replies only if it
   * fails. Silence proves nothing, so a later request with an ID repeats all unconfirmed marks, and nothing more is sent
   * until its reply. `awaited` asks for that request now. No timer does: with sparse traffic it would add a request to
   * nearly every burst, which costs the server more than the replies saved.
   */
  send(s: Session, awaited = !!this.#core.o.hooks?.pause.read): void {
    const core = this.#core;
    const urgent = awaited || this.#confirmAt === 0;
    if (s.acknowledging > 0 || core.meta.restoring || this.#unmarked.size + (urgent ? this.#unconfirmed.size : 0) === 0) return;
    const at = Math.max(this.#retryAt, urgent ? 0 : this.#sentAt + marksWait);
    if (now() < at) return core.attend(at);
    for (const v of this.#unconfirmed) if (v.r.left || !core.holds(v)) this.#unconfirmed.delete(v);
    const fresh = this.#take(awaited);
    if (this.#unconfirmed.size === 0) return this.#forget();
    if (!urgent && fresh.length === 0) return;
    if (urgent || now() >= this.#confirmAt || this.#unconfirmed.size === marksMax) return this.#confirm(s);
    s.tell(requestOf(fresh));
    this.#confirmAt = Math.min(this.#confirmAt, now() + confirmWait);
  }

  /** Returns the conversations with new marks and records those as sent, as long as one request can confirm all. */
  #take(awaited: boolean): Conv[] {
    const fresh: Conv[] = [];
    for (const v of this.#unmarked) {
      if (this.#unconfirmed.size === marksMax) break;
      if (!awaited && now() < v.markAt) {
        this.#core.attend(v.markAt);
        continue;
      }
      this.#unmarked.delete(v);
      const m = this.#markOf(v);
      if (!m || !this.#core.holds(v)) continue;
      v.sentDelivered = m.delivered;
      v.sentRead = Math.max(v.sentRead, m.read);
      this.#unconfirmed.add(v);
      this.#sentAt = now();
      if (v.room) v.markAt = now() + roomWait;
      fresh.push(v);
      if (m.delivered <= v.r.delivered) continue;
      v.r.delivered = m.delivered;
      this.#core.put(v);
    }
    return fresh;
  }

  /** Sends all unconfirmed marks in a request with an ID. */
  #confirm(s: Session): void {
    s.acknowledging++;
    s.ask(requestOf([...this.#unconfirmed]), (m) => {
      if (!m) return;
      s.acknowledging--;
      if (m.error && isRetry(m.error.code)) return this.refused(m.error);
      // After any other error the server has taken the marks that it could, and the next session tries the others once more.
      if (!m.error) this.#confirmed();
      this.#forget();
      this.#core.attend(now());
    });
  }

  #markOf(v: Conv): ReturnType<typeof markOf> {
    const { gate, o } = this.#core;
    const read = o.hooks?.pause.read;
    return markOf(v, Math.min(gate.markable(v.r.id), read ? read.get(v.r) ?? 0 : Infinity));
  }

  /** Takes note of what the server knows now. */
  #confirmed(): void {
    for (const v of this.#unconfirmed) {
      if (!this.#core.holds(v)) continue;
      const { r } = v;
      r.confirmedDelivered = Math.max(r.confirmedDelivered, v.sentDelivered);
      r.confirmedRead = Math.max(r.confirmedRead, v.sentRead);
      this.#core.put(v);
    }
  }

  /** Has the unconfirmed marks sent again with an ID, after a backoff if the error is retryable. An error without a request ID
   * may also be that of a typing hint. */
  refused(e: wire.Error): void {
    if (this.#unconfirmed.size === 0) return;
    // The backoff is at most 2 seconds, so that a close or a logout has time for one retry.
    if (isRetry(e.code)) this.#retryAt = now() + Math.max(backoff(1), e.retryAfterMs);
    this.#confirmAt = 0;
    this.#core.attend(now());
  }

  /** Ends a session. Marks that are not in doubt count as sent until the next one, so that an offline pause does not wait for them. */
  detached(): void {
    if (this.#inDoubt) this.reset();
    this.#forget();
  }

  /** Counts no mark as sent. A session starts so, and its sync finds the marks that the server lacks. */
  reset(): void {
    for (const v of this.#core.conversations.values()) v.sentDelivered = v.sentRead = 0;
  }

  /** Stops waiting for a confirmation. */
  #forget(): void {
    this.#unconfirmed.clear();
    this.#confirmAt = Infinity;
  }
}

function requestOf(of: readonly Conv[]): Init<wire.Request> {
  return { acknowledge: { marks: of.map((v) => ({ conversation: fromHex(v.r.id), delivered: v.sentDelivered, read: v.sentRead, timelineOnly: v.r.timelineOnly })) } };
}

/** What the server is to be told; undefined if it knows. Delivered is the end of what
 * is durable here without a gap. One's own messages alone are no reason to tell:
 * nobody waits for their tick. Neither mark passes `limit`. */
function markOf(v: Conv, limit: number): { delivered: number; read: number } | undefined {
  const { r } = v;
  if (!v.stated || r.left || r.doubt.length > 0) return undefined;
  const delivered = Math.max(r.confirmedDelivered, v.sentDelivered);
  const read = Math.max(r.confirmedRead, v.sentRead);
  const [durable, seen] = [Math.min(v.durable, limit), Math.min(r.read, limit)];
  // Of who follows a channel the server keeps no delivered mark.
  const arrived = r.kind !== wire.CONVERSATION_CHANNEL && durable > delivered && v.foreign > delivered;
  if (!arrived && seen <= read) return undefined;
  return { delivered: Math.max(durable, delivered), read: seen };
}
