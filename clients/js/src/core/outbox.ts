import type { DraftRecord, LaneRecord, MessageRecord } from "../store.js";
import { isRetry, isUnsure, NUMBER_REUSED, OVERLOADED, RESEND_UNKNOWN, RETRY_IN_ORDER, SLOW_MODE } from "../views.js";
import { fromHex, sameBytes } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import { backoff, now } from "./clock.js";
import type { Core } from "./core.js";
import { Drafts, extrasOf } from "./drafts.js";
import type { Entry } from "./pending.js";
import type { Session } from "./session.js";

// A lane is the outbox of one conversation. Its drafts go out pipelined: several are
// on their way at once, in the order of their numbers.
//
// What the server promises is the rule that the whole file rests on: of a stream it
// takes number n+1 only after n. So when a draft is refused, those behind it that are
// already on their way are refused too, with retry_in_order, and none of them
// overtakes it. After any refusal the lane therefore sends nothing, waits until all
// that is on its way is answered, and then does what the worst answer asks for.
//
// A number may be used again only when nothing that was ever written under it can
// still arrive. Bytes of an earlier connection can, after the client has given it up:
// they may lie in a buffer of the server's. After `unavailable`, too, nobody knows. So a
// number that was freed by a refusal is used again only inside the connection in which
// every draft behind it was written for the first time, and was refused for certain. In
// every other case the rest of the lane moves to a new stream: in the old one the freed
// number stays empty for ever, and so nothing late is taken there.

/** What a lane does once all that is on its way is answered; of two, the higher. */
enum Plan {
  none,
  /** Send all that is unanswered again, under the same numbers. */
  resend,
  /** A draft was refused for good: those behind it move up. */
  renumber,
  /** Look for each draft at the server; what is not there goes to a new stream. */
  find,
}

interface Lane {
  readonly r: LaneRecord;
  /** Queued, in the order of their numbers. */
  drafts: Entry[];
  /** Of drafts, how many have been written in this session. */
  sent: number;
  /** Unanswered sends and searches of this session. */
  inFlight: number;
  plan: Plan;
  /** The lowest number that a refusal has freed. */
  freed: number;
  /** Nothing is done before. */
  until: number;
  /** Refusals to retry in a row. */
  attempts: number;
  queued: boolean;
  /** Set while its stream is also in a store that has failed: the drafts that are queued there. */
  left?: Entry[] | undefined;
}

/** How often retry_in_order is followed without a pause. */
const roundsAtOnce = 4;
/** How long bytes of an earlier connection may take to be handled at the server. */
const lateWait = 1000;
/** How many streams a device remembers to have used. */
const streamsMax = 64;
/** For how long a follower's draft in a room is tried, and the most that is added at random to each of its waits. */
export const roomDraftLasts = 30_000;
const roomJitter = 1_000;
const expired: wire.Error = { code: -1, name: "too_late", message: "not sent within 30 seconds", expected: 0, retryAfterMs: 0 };

export class Outbox {
  readonly #lanes = new Map<string, Lane>();
  readonly drafts: Drafts;
  /** Lanes with drafts to send, in the order of their turns. */
  #busy: Lane[] = [];

  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
    this.drafts = new Drafts(core, this);
  }

  load(lanes: readonly LaneRecord[], drafts: readonly DraftRecord[]): void {
    for (const r of lanes) this.#lanes.set(r.conversation, newLane(r));
    for (const r of [...drafts].sort((a, b) => a.order - b.order)) {
      const d = this.drafts.load(r);
      if (r.status !== "queued") continue;
      if (r.waiting || r.files) this.#core.uploads.add(d);
      if (r.waiting) continue;
      d.written = true; // whether the last tab had written it, nobody knows
      this.#lane(r.conversation).drafts.push(d);
    }
    for (const l of this.#lanes.values()) {
      if (l.r.broken) l.plan = Plan.find;
      this.#enqueue(l);
    }
    this.#busy.sort((a, b) => (a.drafts[0]?.r.order ?? 0) - (b.drafts[0]?.r.order ?? 0));
  }

  /** Has everything stored anew, in a store that was emptied. */
  storeAll(): void {
    for (const l of this.#lanes.values()) this.#store(l);
    for (const d of this.drafts.values()) this.#core.change().drafts.add(d);
  }

  /**
   * Continues without a store that has failed. The next start finds that store as it is now, sends its drafts, and gives out its
   * next numbers. So its drafts leave only under the numbers that they have there, and all later ones take a new stream. A
   * stored draft that needs another number holds up its conversation until that start.
   */
  leaveStore(): void {
    const stored = [...this.drafts.values()].filter((d) => d.stored && d.r.status === "queued");
    for (const l of this.#lanes.values()) l.left = [];
    for (const d of stored) (this.#lane(d.r.conversation).left ??= []).push(d);
    const unstored = (d: Entry) => d.generation > this.#core.writer.applied && !d.written && !d.earlier;
    for (const l of this.#lanes.values()) {
      for (let d = l.drafts.at(-1); d && unstored(d); d = l.drafts.at(-1)) {
        this.#leave(l, d);
        this.#core.uploads.putBack(d);
      }
    }
    this.#core.meta.stream = 0n;
    this.#core.session?.renew();
  }

  /** Whether a draft is in a store that has failed, from which the next start sends it. */
  isLeft(d: Entry): boolean {
    return !!this.#lanes.get(d.r.conversation)?.left?.includes(d);
  }

  #lane(conversation: string): Lane {
    let l = this.#lanes.get(conversation);
    if (!l) {
      l = newLane({ conversation, stream: this.#core.meta.stream, next: 1, broken: false });
      this.#lanes.set(conversation, l);
    }
    return l;
  }

  #store(l: Lane, ...drafts: Entry[]): void {
    const p = this.#core.change();
    p.lanes.add(l.r);
    for (const d of drafts) {
      d.generation = p.generation;
      p.drafts.add(d);
    }
  }

  /** Whether a draft may get a number now. One without a number has never left, which is known even after a crash. */
  accepts(conversation: string): boolean {
    const l = this.#lanes.get(conversation);
    return !!this.#core.session?.open && !l?.plan && !holdsStored(l);
  }

  /** Takes a queued draft out of the queue, unless the server may have it. The caller drops it, or marks it as failed. */
  withdraw(d: Entry): boolean {
    if (d.r.status !== "queued" || d.written || d.earlier) return false;
    if (this.isLeft(d)) return false;
    const l = this.#lane(d.r.conversation);
    this.#unnumber(l);
    if (!d.r.waiting) {
      this.#free(l, d);
      this.#leave(l, d);
      this.#store(l);
    }
    this.#core.uploads.remove(d);
    return true;
  }

  /** Returns the drafts at the end of a lane that the server cannot have to the first stage, and frees their numbers. */
  #unnumber(l: Lane): void {
    for (let d = l.drafts.at(-1); d && !d.written && !d.earlier && d.r.number === l.r.next - 1; d = l.drafts.at(-1)) {
      this.#leave(l, d);
      l.r.next--;
      this.#core.uploads.putBack(d);
      this.#store(l, d);
    }
  }

  /** Notes that a draft's number stays empty, so that later drafts need others. */
  #free(l: Lane, d: Entry): void {
    if (l.freed === 0 || d.r.number < l.freed) l.freed = d.r.number;
    l.r.broken = true;
    l.plan = Math.max(l.plan, Plan.renumber);
  }

  /** Puts a draft at the end of its lane. From now on its body must not change. */
  number(d: Entry): void {
    const l = this.#lane(d.r.conversation);
    if (l.left) this.#assign(l, this.#core.meta.stream, 1);
    l.left = undefined;
    d.r.stream = l.r.stream;
    d.r.number = l.r.next++;
    l.drafts.push(d);
    this.#store(l, d);
    this.#enqueue(l);
  }

  /**
   * Takes back the drafts that no store has taken and no connection has seen, when
   * there is no room for them. It returns them; they are the last of their lanes.
   */
  takeBack(): Entry[] {
    const back = [...this.drafts.values()].filter((d) => d.r.waiting && !d.stored);
    for (const l of this.#lanes.values()) {
      for (let d = l.drafts.at(-1); d && !d.stored && !d.written && !d.earlier; d = l.drafts.at(-1)) {
        l.drafts.pop();
        l.r.next--;
        back.push(d);
      }
    }
    for (const d of back) this.drafts.rollBack(d);
    return back;
  }

  #enqueue(l: Lane): void {
    if (l.queued || l.drafts.length === 0 && l.plan === Plan.none) return;
    l.queued = true;
    this.#busy.push(l);
  }

  /** Ends a conversation's pause, because its slow mode may no longer apply. */
  hurry(conversation: string): void {
    const l = this.#lanes.get(conversation);
    if (l && l.plan !== Plan.find) l.until = 0;
  }

  /** Whether a draft could be written now. */
  get sendable(): boolean {
    return this.#busy.some((l) => (l.plan === Plan.none ? l.sent < l.drafts.length : now() >= l.until && !holdsStored(l)));
  }

  /** Writes drafts while the window has room, one of each lane in turn. Only what is
   * durable is written: after a crash the same number must have the same body. */
  pump(): void {
    this.#core.uploads.pump();
    const s = this.#core.session;
    if (!s || this.#core.meta.restoring) return;
    if (now() < s.sendAt) {
      this.#core.attend(s.sendAt);
      return;
    }
    for (let idle = 0; idle < this.#busy.length && s.sends < s.window && s.open; ) {
      const l = this.#busy.shift()!;
      const worked = this.#turn(s, l);
      if (l.drafts.length === 0 && l.plan === Plan.none) {
        l.queued = false;
        continue;
      }
      this.#busy.push(l);
      idle = worked ? 0 : idle + 1;
    }
  }

  /** Does one thing for a lane, and returns whether it did. */
  #turn(s: Session, l: Lane): boolean {
    if (l.plan !== Plan.none) {
      if (l.inFlight > 0 || l.plan !== Plan.resend && holdsStored(l)) return false;
      if (now() < l.until) {
        this.#core.attend(l.until);
        return false;
      }
      this.#follow(s, l);
      this.#core.uploads.pump();
      return true;
    }
    const d = l.drafts[l.sent];
    if (!d) return false;
    if (l.r.stream === 0n) {
      if (holdsStored(l)) return false;
      this.#assign(l, this.#core.meta.stream, 1);
      return true;
    }
    if (d.generation > this.#core.writer.applied || !this.#core.gate.ready(s, d.r.conversation)) return false;
    if ((d.r.replyTo ?? d.r.thread) && this.#core.conversations.get(d.r.conversation)?.r.doubt.length) return false; // see detachReplies
    d.earlier = d.earlier || d.written;
    if (this.#timeLeft(d) < 0) {
      this.#refused(s, l, d, expired);
      return true;
    }
    d.written = true;
    l.sent++;
    l.inFlight++;
    s.sends++;
    s.ask(sendOf(d.r), (m) => this.#answered(s, l, d, m));
    return true;
  }

  /** Returns the time until a draft expires. Only a follower's text in a room and a call's card do, which are useless when late. */
  #timeLeft({ r }: Entry): number {
    const v = this.#core.conversations.get(r.conversation);
    const expires = v?.room ? v.r.role === wire.ROLE_MEMBER && !r.media?.length : r.card?.startsWith('{"type":"call"');
    return expires ? r.createdAt + roomDraftLasts - Date.now() : Infinity;
  }

  /** Carries out the plan of a lane that has nothing on its way. */
  #follow(s: Session, l: Lane): void {
    const { plan } = l;
    // What may still arrive of those behind a freed number must find the gap still there.
    if (plan === Plan.find || plan === Plan.renumber && l.drafts.some((d) => (d.written || d.earlier) && d.r.number > l.freed)) {
      l.plan = Plan.find;
      this.#find(s, l);
      return;
    }
    l.plan = Plan.none;
    l.sent = 0;
    if (plan === Plan.renumber) this.#assign(l, l.r.stream, l.freed);
  }

  /** Gives the drafts of a lane a stream, and numbers from one on. Those in front of it keep
   * theirs: a number that is missing between them may be a message's. */
  #assign(l: Lane, stream: bigint, from: number): void {
    l.sent = l.freed = 0;
    l.r.broken = false;
    l.r.stream = stream;
    l.r.next = from;
    for (const d of l.drafts) {
      if (d.r.number < from) continue;
      d.r.stream = stream;
      d.r.number = l.r.next++;
      d.written = d.earlier = false;
    }
    this.#store(l, ...l.drafts);
  }

  /** Takes the answer to a draft; nothing when the connection ended first. */
  #answered(s: Session, l: Lane, d: Entry, m: wire.ServerMessage | undefined): void {
    if (!m) return; // see lost
    l.inFlight--;
    s.sends--;
    if (d.r.status !== "queued") {
      // Settled by its own message, which came before.
    } else if (m.sent) {
      l.attempts = 0;
      s.speedUp();
      this.#arrived(l, d, m.sent);
    } else if (m.error) {
      d.written = isUnsure(m.error.code);
      this.#refused(s, l, d, m.error);
      this.#core.inbox.refused(d.r.conversation, m.error);
    } else {
      l.plan = Math.max(l.plan, Plan.resend);
    }
    if (l.plan !== Plan.none && l.inFlight === 0 && now() < l.until) this.#unnumber(l);
    this.#enqueue(l);
    this.pump();
  }

  /** Decides what a refusal asks for. */
  #refused(s: Session, l: Lane, d: Entry, e: wire.Error): void {
    if (e.code === NUMBER_REUSED) {
      // Something else is stored under this number. The number is used up, so those
      // behind it are not held up.
      this.#fail(l, d, e);
    } else if (e.code === RESEND_UNKNOWN) {
      l.plan = Plan.find;
    } else if (e.code === RETRY_IN_ORDER) {
      // The server may know less of the stream than was acknowledged.
      if (!l.r.broken && e.expected < l.drafts[0]!.r.number) l.plan = Plan.find;
      this.#retry(l, e);
    } else if (e.code === SLOW_MODE && this.#timeLeft(d) < Infinity) {
      const retryAfterMs = e.retryAfterMs + Math.random() * roomJitter;
      if (retryAfterMs < this.#timeLeft(d)) this.#retry(l, { ...e, retryAfterMs });
      else this.#refused(s, l, d, { ...e, code: expired.code });
    } else if (isRetry(e.code)) {
      if (e.code === OVERLOADED) s.slowDown(e.retryAfterMs);
      this.#retry(l, e);
    } else if (e.code >= 3000) {
      s.renew();
      this.#retry(l, e);
    } else if (d.earlier) {
      // It may have been stored before, when it would have been taken, or be stored
      // now. That is looked up before it counts as failed.
      d.refused = e;
      l.r.broken = true;
      l.plan = Plan.find;
      l.until = now() + lateWait;
      this.#core.attend(l.until);
      this.#store(l);
    } else {
      this.#free(l, d);
      this.#fail(l, d, e);
    }
  }

  /** Has a lane send again what is unanswered, after a pause. Those behind a refused
   * draft come back with retry_in_order, which is no reason to wait: only when it
   * happens again and again. */
  #retry(l: Lane, e: wire.Error): void {
    if (l.plan === Plan.none) l.attempts++; // the first refusal of this round
    l.plan = Math.max(l.plan, Plan.resend);
    if (e.code === RETRY_IN_ORDER && l.attempts <= roundsAtOnce) return;
    const wait = e.code === SLOW_MODE && e.retryAfterMs > 0 ? e.retryAfterMs : Math.max(e.retryAfterMs, backoff(l.attempts));
    l.until = Math.max(l.until, now() + wait);
    this.#core.attend(l.until);
  }

  /** Makes a draft a message. */
  #arrived(l: Lane, d: Entry, sent: wire.Sent): void {
    const { conversation, stream, number, kind, text, data } = d.r;
    const m: MessageRecord = {
      conversation, seq: sent.seq, from: this.#core.meta.user, at: sent.at, kind, stream, number,
      ...(text !== undefined && { text }), ...(data !== undefined && { data }), ...extrasOf(d.r), amended: 0,
    };
    this.#sentAs(l, d, sent.seq);
    const v = this.#core.known(conversation);
    this.#core.amender.replied(v, m, sent.version);
    if (sent.version) v.wrote(m, Date.now());
    this.#core.inbox.take(v, m, 0, sent.version);
    this.#core.inbox.grown(v);
  }

  /** Takes a draft out of its lane: it is the message seq now. */
  #sentAs(l: Lane, d: Entry, seq: number): void {
    this.#leave(l, d);
    this.#store(l, d);
    this.drafts.markSent(d, seq);
    this.#core.typing.ended(d.r.conversation);
  }

  /** Takes a draft out of its lane with the server's reason. */
  #fail(l: Lane, d: Entry, e: wire.Error): void {
    this.#leave(l, d);
    if (e.name === "no_media" && this.#core.uploads.repeat(d)) return this.#store(l, d);
    d.r.status = "failed";
    d.r.code = e.code;
    d.r.name = e.name;
    d.r.reason = e.message;
    this.#store(l, d);
  }

  #leave(l: Lane, d: Entry): void {
    const i = l.drafts.indexOf(d);
    if (i < 0) return;
    l.drafts.splice(i, 1);
    if (i < l.sent) l.sent--;
  }

  /** Looks at the server for the drafts of a lane, one after the
   * other. What was stored is settled; what was not has failed if it was refused, and
   * else goes to a new stream. */
  #find(s: Session, l: Lane): void {
    const d = l.drafts.find((d) => d.written || d.earlier || d.refused);
    if (!d) {
      this.#restream(s, l);
      return;
    }
    l.inFlight++;
    s.sends++;
    s.ask({ findSent: { conversation: fromHex(d.r.conversation), stream: d.r.stream, number: d.r.number } }, (m) => {
      if (!m) return;
      l.inFlight--;
      s.sends--;
      this.#found(s, l, d, m);
      this.#enqueue(l);
      this.pump();
    });
  }

  #found(s: Session, l: Lane, d: Entry, m: wire.ServerMessage): void {
    if (d.r.status !== "queued") {
      // Settled meanwhile.
    } else if (m.sent) {
      this.#arrived(l, d, m.sent);
    } else if (m.error && isRetry(m.error.code) && m.error.code !== RESEND_UNKNOWN) {
      this.#retry(l, m.error);
      return; // the plan stands: all over again, later
    } else if (d.refused) {
      this.#fail(l, d, d.refused);
    } else {
      d.written = d.earlier = false;
    }
    this.#find(s, l);
  }

  /** Moves a lane to the stream that this session was given. Where the lane uses that
   * one already, another login gives another. */
  #restream(s: Session, l: Lane): void {
    const stream = s.welcome.stream;
    if (stream === l.r.stream) {
      s.renew();
      return;
    }
    l.plan = Plan.none;
    this.#assign(l, stream, 1);
    this.useStream(stream);
  }

  /** Makes a stream that of conversations to come. */
  useStream(stream: bigint): void {
    const meta = this.#core.meta;
    meta.stream = stream;
    if (!meta.streams.includes(stream)) meta.streams = [...meta.streams, stream].slice(-streamsMax);
    this.#core.putMeta();
  }

  /** Prepares the lanes for the next session: nothing is on its way any more, and
   * what was may have arrived. */
  lost(): void {
    for (const l of this.#lanes.values()) {
      l.sent = l.inFlight = 0;
      this.#unnumber(l);
      if (l.r.broken) l.plan = Plan.find;
      else if (l.plan !== Plan.find) l.plan = Plan.none;
      this.#enqueue(l);
    }
  }

  /** Begins the life with a new incarnation: drafts are looked for, and go on in a new stream. */
  restored(): void {
    for (const l of this.#lanes.values()) {
      if (l.drafts.length === 0) {
        this.#assign(l, this.#core.meta.stream, 1);
        l.plan = Plan.none;
        continue;
      }
      l.r.broken = true;
      l.plan = Plan.find;
      this.#store(l);
    }
  }

  /**
   * Removes the references of queued and failed drafts to messages that a restore took, because other messages get
   * their sequences. A reply therefore waits until the conversation has been compared with the server's.
   */
  detachReplies({ conversation, from, to }: { conversation: string; from: number; to: number }): void {
    const lost = (seq = 0) => seq >= from && seq <= to;
    for (const d of this.drafts.values()) {
      const { r } = d;
      if (r.conversation !== conversation || r.status === "sent" || !(lost(r.thread) || lost(r.replyTo))) continue;
      if (lost(r.thread)) Object.assign(r, { thread: undefined, threadOnly: undefined });
      Object.assign(r, { replyTo: r.thread });
      this.#store(this.#lane(conversation), d);
    }
  }

  /** Matches a message with the draft that it was: its receipt may have been lost, or
   * its refusal been given to a repeat while the first was still on its way. */
  own(m: MessageRecord): void {
    if (m.from !== this.#core.meta.user || !this.isOurs(m.stream)) return;
    const is = (d: Entry) => d.r.stream === m.stream && d.r.number === m.number && d.r.kind === m.kind &&
      (d.r.text ?? "") === (m.text ?? "") && sameBytes(d.r.data, m.data) && d.r.card === m.card && d.r.mentionsEveryone === m.mentionsEveryone;
    const l = this.#lane(m.conversation);
    const queued = l.drafts.find((d) => (d.written || d.earlier) && is(d));
    if (queued) {
      this.#sentAs(l, queued, m.seq);
      return;
    }
    if (this.drafts.unsent === 0) return;
    for (const d of this.drafts.values()) {
      if (d.r.status !== "failed" || d.r.code === 0 || d.r.conversation !== m.conversation || !is(d)) continue;
      this.#sentAs(l, d, m.seq);
      return;
    }
  }

  isOurs(stream: bigint): boolean {
    return this.#core.meta.streams.includes(stream);
  }
}

/** Whether a lane still has a queued draft that is in a failed store; see `leaveStore`. */
const holdsStored = (l: Lane | undefined): boolean => !!l?.left?.some((d) => d.r.status === "queued");

function newLane(r: LaneRecord): Lane {
  return { r, drafts: [], sent: 0, inFlight: 0, plan: Plan.none, freed: 0, until: 0, attempts: 0, queued: false };
}

function sendOf(d: DraftRecord): Init<wire.Request> {
  const { stream, number, kind, text, data, media } = d;
  return { send: { conversation: fromHex(d.conversation), stream, number, kind, text, data, ...extrasOf(d), media: media?.map(fromHex) } };
}
