import * as wire from "../wire/schema.js";
import { isDirect } from "../ids.js";
import * as ranges from "../ranges.js";
import { crowdSize } from "../room.js";
import type { MessageRecord, Span } from "../store.js";
import { FROZEN, isRetry, SILENCED, SLOW_MODE } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import { backoff, now } from "./clock.js";
import { memberOf, messageOf, type Conv, type Tally } from "./conversation.js";
import type { Core } from "./core.js";
import type { Session } from "./session.js";

/** The system events after which the state is read again. */
const stateEvents = [wire.EVENT_FROZEN, wire.EVENT_UNFROZEN, wire.EVENT_PINNED, wire.EVENT_UNPINNED];
/** A crowd's requests for a state are spread over a millisecond for each follower, up to this time. */
const spreadMax = 30_000;

/** Takes over what the server pushes and answers about conversations. */
export class Inbox {
  readonly #core: Core;
  /** When to ask for the states that wait for their random delay. */
  readonly #delayed = new Map<Conv, number>();

  constructor(core: Core) {
    this.#core = core;
  }

  /** Whether a conversation was heard of from the store before a restore: what comes
   * for it has to wait until the sync has said how it stands now. */
  outdated(s: Session, id: string): boolean {
    const v = this.#core.conversations.get(id);
    if (!v || v.r.incarnation === this.#core.meta.incarnation) return false;
    s.syncAgain = true;
    return true;
  }

  message(s: Session, w: wire.Message): void {
    const id = toHex(w.conversation);
    if (w.seq === 0 || this.outdated(s, id)) return;
    s.seen?.add(id); // a sync that was answered before does not know of it
    const v = this.#core.known(id);
    const m = messageOf(id, w);
    this.#named(v, w);
    this.#core.amender.replied(v, m, w.version);
    if (m.from === this.#core.meta.user) v.wrote(m, Date.now());
    this.take(v, m, w.ordinal, w.version);
    this.grown(v);
  }

  /** Keeps the name that a room's message carries. */
  #named(v: Conv, w: wire.Message): void {
    if (w.fromName || (v.room && !w.event && !w.notice)) this.#core.live.carried(w.from, w.fromName, w.fromPicture);
  }

  marks(s: Session, w: wire.MarksChanged): void {
    const id = toHex(w.conversation);
    const v = this.#core.conversations.get(id);
    if (!v || this.outdated(s, id) || w.user === this.#core.meta.user) return;
    const known = v.member(w.user);
    v.raise({
      ...known, user: w.user, name: known?.name ?? "", picture: known?.picture ?? "", role: known?.role || wire.ROLE_MEMBER,
      delivered: w.delivered, read: w.read,
    });
    v.tick();
    this.#core.put(v);
    this.#core.gate.changed(v);
  }

  state(s: Session, w: wire.State): void {
    const id = toHex(w.conversation);
    if (this.outdated(s, id)) return;
    s.seen?.add(id);
    this.takeState(id, w);
  }

  /** Takes over a state, of whatever way it came. */
  takeState(id: string, w: wire.State): Conv | undefined {
    if (w.left && !this.#core.conversations.has(id)) return undefined; // it was never here
    const v = this.#core.known(id);
    const { blocked } = v.r;
    if (v.r.incarnation !== this.#core.meta.incarnation) {
      this.#core.restorer.reset(v, w);
    } else if (!v.stated && !w.left) {
      // What another device of the user has is not new to him, but what came here is told.
      const first = v.r.held[0]?.[0] ?? Infinity;
      v.r.tail = v.told = v.tellable = Math.min(Math.max(w.delivered, w.read), w.last, first - 1);
    }
    const { left, role, controls, members: [peer] } = v.r;
    v.adopt(w);
    if (blocked !== v.r.blocked) this.#core.waiting.blocksChanged();
    this.#core.silences.check(v);
    if (controls?.slowMode && (controls !== v.r.controls || role !== v.r.role)) this.#core.outbox.hurry(id);
    if (w.deleted && v.r.left) {
      this.#core.sync.gone(v);
      return undefined;
    }
    if (w.peer?.user === "" && peer?.user) this.#core.erasures.add(peer.user, v.r.changed, id);
    // The server's watch ends with the membership.
    if (left && !v.r.left && this.#core.session) this.#core.live.watchAgain(this.#core.session);
    this.grown(v);
    return v;
  }

  /** Adds a message to what a conversation holds, as it was at a version. `ordinal` is 0
   * where it is unknown. */
  take(v: Conv, m: MessageRecord, ordinal: number, asOf: number): void {
    if (m.seq === 0) return;
    this.#core.outbox.own(m);
    if (v.holds(m.seq)) return;
    if (m.event?.type === wire.EVENT_ENCRYPTED) v.r.encryptedSince ||= m.seq;
    if (m.event?.type === wire.EVENT_TIMER) v.r.hadTimer = true;
    v.hold(m.seq, m.seq);
    this.#core.gate.stored(v, m.seq);
    if (ranges.run(v.r.hidden, m.seq)) return; // it was taken away before it came
    const { user } = this.#core.meta;
    if (m.event?.type === wire.EVENT_ADDED ? m.event.users.includes(user) : m.event?.type === wire.EVENT_JOINED && m.from === user) v.joined(m.seq);
    v.asOf(asOf);
    v.count(m.seq, this.tallyOf(m, ordinal));
    v.remember(m);
    if (m.from !== this.#core.meta.user) v.foreign = Math.max(v.foreign, m.seq);
    else v.wrote(m, Math.min(m.at / 1000 - (this.#core.meta.clockOffset ?? 0), Date.now()));
    v.r.changed = Math.max(v.r.changed, m.at);
    v.r.active = Math.max(v.r.active, m.at);
    if (!this.#tallied(v, m)) this.askState(v);
    // A channel's followers get no push of the state.
    const controlled = m.event?.type === wire.EVENT_POLICY && v.r.kind === wire.CONVERSATION_CHANNEL;
    if (m.event && (controlled || stateEvents.includes(m.event.type)) && m.seq > v.r.tallied.last) {
      v.freezeSeq = Math.max(v.freezeSeq, m.seq);
      this.askState(v);
    }
    if (v.r.kind === wire.CONVERSATION_GROUP && (m.event || m.from === this.#core.meta.user && !v.r.membersKnown)) v.membersStale = true;
    if (this.#core.store.sideRecords && !v.room) this.#core.names.want(m.from, false);
    this.#core.cache.add(m);
    this.#core.amender.summarize(v, m);
  }

  /** Takes what a message that came adds to the counts; false where it was deleted before,
   * and the state is older. */
  #tallied(v: Conv, m: MessageRecord): boolean {
    if (m.deleted) return m.seq <= v.r.read || m.amended <= v.r.tallied.amended;
    const share = this.#core.waiting.shareOf(v, m, 1);
    return !(share.mentions || share.unreadBlocked) || v.tally({ seq: m.seq, version: 0, gone: 0, ...share });
  }

  /** Follows up what a conversation holds or has heard of. */
  grown(v: Conv): void {
    // The encryption layer limits a conversation to two users by its ID, so no other may look direct.
    if (v.r.encryptedSince && v.r.kind === wire.CONVERSATION_DIRECT && !isDirect(v.r.id)) v.r.kind = wire.CONVERSATION_GROUP;
    if (!v.stated || !v.fold()) this.askState(v);
    if (v.stated) v.advance();
    v.tick();
    this.#core.put(v);
    this.#core.gate.changed(v);
    this.#core.pulls.want(v);
  }

  tallyOf(m: MessageRecord, ordinal: number): Tally {
    return { ordinal, counts: m.kind !== wire.KIND_SYSTEM && !(m.uncounted ?? m.threadOnly), own: m.from === this.#core.meta.user && m.from !== "" };
  }

  /** Adds a page to what a conversation holds, whoever asked for it. What was changed is laid
   * over it, up to the version of which was heard when it was asked for, or a newer one. */
  takePage(v: Conv, page: wire.Page, asOf: number): void {
    const unreadable: Span[] = [];
    for (const { message, withheld } of page.items) {
      if (message !== undefined && message.seq >= page.from && message.seq <= page.to) {
        this.#named(v, message);
        this.take(v, messageOf(v.r.id, message), message.ordinal, asOf);
      } else if (withheld !== undefined) {
        const [from, to] = [Math.max(withheld.from, 1), Math.min(withheld.to, page.to)];
        if (withheld.reason === wire.HIDDEN || withheld.reason === wire.EXPIRED) this.#core.amender.hide(v, from, to);
        else unreadable.push(...ranges.missing(v.r.held, from, to));
        v.hold(from, to);
      }
    }
    for (const span of unreadable) v.withhold(span, page.last); // last, so that a join in this page leaves them held
    v.r.last = Math.max(v.r.last, page.last);
    this.grown(v);
  }

  /** Takes over who belongs to a conversation. */
  takeMembers(v: Conv, w: wire.Members): void {
    const staying = new Set(w.members.map((m) => m.user));
    for (const m of v.r.members) {
      if (m.role && !staying.has(m.user) && this.#core.store.sideRecords) this.#core.names.want(m.user, true); // to notice an erasure
    }
    if (this.#core.store.sideRecords) void this.#core.names.compare(w.members);
    v.membersStale = false;
    v.r.membersKnown = true;
    v.memberViews = undefined;
    v.r.members = v.r.members.map((m) => ({ ...m, role: wire.ROLE_NONE, name: "", picture: "" })); // a former member may have been erased
    for (const m of w.members) if (m.user !== this.#core.meta.user) v.raise(memberOf(m));
    v.tick();
    this.#core.put(v);
    this.#core.gate.changed(v);
  }

  /** Reads the state after a refusal by a control, which the device may not have heard of. */
  refused(id: string, { code, retryAfterMs }: wire.Error): void {
    const v = this.#core.conversations.get(id);
    if (v && code === SLOW_MODE) v.r.slow = { seq: v.r.last, until: Date.now() + retryAfterMs };
    if (v && (code === FROZEN || code === SILENCED || (code === SLOW_MODE && !v.room))) this.#askNow(v);
  }

  /** Asks for the state of one conversation. All followers of a channel have the same reason, so a crowd waits for a random time. */
  askState(v: Conv): void {
    if (v.r.size <= crowdSize || v.r.role !== wire.ROLE_MEMBER) return this.#askNow(v);
    if (!this.#delayed.has(v)) this.#delayed.set(v, now() + Math.random() * Math.min(v.r.size, spreadMax));
    this.askDelayed();
  }

  /** Asks for the states whose delay is over. */
  askDelayed(): void {
    for (const [v, at] of this.#delayed) {
      if (now() < at) this.#core.attend(at);
      else this.#askNow(v);
    }
  }

  #askNow(v: Conv): void {
    this.#delayed.delete(v);
    const s = this.#core.session;
    if (!s) return;
    v.stateAgain = v.stateDue;
    if (v.stateDue) return;
    v.stateDue = true;
    const { id } = v.r;
    s.ask({ state: { conversation: fromHex(id) } }, (m) => {
      v.stateDue = false;
      if (!m || this.#core.conversations.get(id) !== v || this.outdated(s, id)) return;
      if (m.state) {
        this.takeState(id, m.state);
        const outdated = m.state.amended < v.r.amended || m.state.last < v.freezeSeq;
        if (v.stateAgain && outdated) this.askState(v); // a push has overtaken the answer
      } else if (v.stated) {
        // What it shows may be old; the next push or sync tells.
      } else if (m.error && isRetry(m.error.code)) {
        s.syncAgain = true; // its end asks again
        this.#core.attend(now() + backoff(1));
      } else {
        this.#core.sync.gone(v); // it is not the user's any more
      }
    });
  }
}
