import type { Conversation, Message, Permission } from "../api.js";
import { annotationsOf } from "../annotations.js";
import { controlsOf } from "../controls.js";
import * as ranges from "../ranges.js";
import type { AmendmentRecord, ConversationRecord, MemberRecord, MessageRecord, Span, TallyRecord } from "../store.js";
import { toHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";

/** A message after translation. */
export interface Translated extends wire.Message {
  unreadable?: "history" | "invalid";
  waiting?: boolean;
  /** The server's `threadOnly`, if the translation has changed it. */
  uncounted?: boolean;
}

/** A conversation as it is posted: without its method, and with what that needs. */
export interface ConversationData extends Omit<Conversation, "tick"> {
  readonly tickDelivered: number;
  readonly tickRead: number;
  readonly tickExcept?: readonly Span[];
  /** The end of what was told of it, and the version of what was changed of that. */
  readonly told: number;
  readonly amended: number;
}

/** What one message adds to the counts. */
export interface Tally {
  /** 0 if unknown. */
  readonly ordinal: number;
  readonly counts: boolean;
  readonly own: boolean;
}

/** The counts that a state brings, and that the device continues. */
const tallied = ["gone", "mentions", "unreadBlocked"] as const;
type Tallied = (typeof tallied)[number];

const sumOf = <K extends string>(all: readonly Partial<Record<K, number>>[], key: K): number => all.reduce((n, x) => n + (x[key] ?? 0), 0);

/** Bounds the messages that wait to be counted. Past it the counts are asked for. */
const afterMax = 4096;

/** Bounds what came since a state and changes its counts. Past it they are asked for. */
const sinceMax = 1_000;
/** How many mentions are counted. */
const mentionsMax = 100;

/** Bounds the messages kept in memory for the next event of a conversation. */
const untoldMax = 256;

/** A reading of what was changed about the messages that are held. */
export interface Reread {
  /** What is still to be read. */
  from: number;
  readonly to: number;
  /** The version of the newest change when it began; and the oldest as of which a message
   * was taken since. */
  readonly heard: number;
  asOf: number;
  /** News may be missing since it began. */
  gap: boolean;
  /** The pushes since the last request, which can overtake its answer. */
  pushes?: AmendmentRecord[];
}

/** A conversation of the client: what is stored of it, and what is not. */
export class Conv {
  /** Messages held above `counted` that are not folded into the counts yet, because
   * one before them is missing. */
  #after = new Map<number, Tally>();

  /** Messages for the next event, as far as they are in memory. */
  readonly untold = new Map<number, MessageRecord>();
  /** Of drafts that were sent, those that no event has told yet. */
  readonly untoldDrafts = new Map<string, number>();

  /** The end of what was told, of what may be told, and of the durable prefix. */
  told: number;
  tellable: number;
  durable: number;
  /** The newest message of somebody else, as far as known. */
  foreign: number;

  sentDelivered = 0;
  sentRead = 0;
  pulling = false;
  membersStale = false;
  previewDue = false;
  stateDue = false;
  /** It was wanted again before the answer came. */
  stateAgain = false;
  /** The sequence of the newest system message about a freeze or a pin. A state from before it is out of date. */
  freezeSeq = 0;
  /** The version up to which it is known what was changed about all that is held, unless
   * news are missing and nobody has noticed yet; then `r.known` is. */
  sure: number;
  reread: Reread | undefined;
  /** The first sequence from which the app may show replies that are not held. */
  repliesFrom = Infinity;
  /** How many calls read it just now. */
  reading = 0;
  /** No pull before, by the monotonic clock. */
  pullAt = 0;
  /** No mark is sent before this time. */
  markAt = 0;
  /** What the app was shown last, and parts of it that are used again while they
   * have not changed. */
  shown: ConversationData | undefined;
  memberViews: Pick<ConversationData, "peer" | "members"> | undefined;
  metadataView: Pick<ConversationData, "metadata"> | undefined;
  mayView: { readonly of: number; readonly view: readonly Permission[] } | undefined;
  previewView: { readonly of: MessageRecord; readonly view: Message } | undefined;

  constructor(public r: ConversationRecord) {
    this.sure = r.known;
    this.told = this.tellable = r.tail;
    this.foreign = r.last;
    this.durable = this.prefix();
  }

  /** Begins anew, as a restore wants it. What was told stays told, up to the tail. */
  reset(r: ConversationRecord): void {
    this.r = r;
    this.#after.clear();
    this.untold.clear();
    this.told = Math.min(this.told, r.tail);
    this.tellable = Math.min(this.tellable, r.tail);
    this.durable = this.prefix();
    this.foreign = r.last;
    this.sentDelivered = this.sentRead = this.freezeSeq = 0;
    this.sure = r.known;
    this.reread = undefined;
    this.membersStale = this.stateDue = false;
    this.memberViews = this.metadataView = this.previewView = undefined;
  }

  /** Whether a state of the server was heard. Before, the device does not know what
   * of the conversation is new to its user. */
  get stated(): boolean {
    return this.r.version > 0;
  }

  /** Whether it is a channel in which followers can write. */
  get room(): boolean {
    return this.r.kind === wire.CONVERSATION_CHANNEL && this.r.controls?.permissions.send === "member";
  }

  holds(seq: number): boolean {
    return ranges.run(this.r.held, seq) !== undefined;
  }

  hold(from: number, to: number): void {
    this.r.held = ranges.add(this.r.held, from, to);
    if (to >= from) this.r.last = Math.max(this.r.last, to);
  }

  /** Records a range that the user cannot read. `last` is that of its page. */
  withhold(span: Span, last: number): void {
    const { withheld } = this.r;
    this.r.withheld = { spans: ranges.add(withheld?.spans ?? [], ...span), at: Math.min(withheld?.at ?? last, last) };
  }

  /** Turns what was withheld before the user joined at `seq` into holes, because they may have been
   * given the history. Encrypted messages stay withheld: the user never gets their keys. */
  joined(seq: number): void {
    const { r } = this;
    if (!r.withheld || seq <= r.withheld.at) return;
    const again = ranges.within(r.withheld.spans, 1, r.encryptedSince || seq);
    r.held = r.held.flatMap((span) => ranges.missing(again, ...span));
    r.withheld = undefined;
  }

  /** Moves the tail over what is held. */
  advance(): void {
    const run = ranges.run(this.r.held, this.r.tail + 1);
    if (run) this.r.tail = run[1];
  }

  /** The end of what is held without a gap from the watermark that the server knows or was sent:
   * what may be acknowledged as delivered. */
  prefix(): number {
    const from = Math.max(this.r.confirmedDelivered, this.r.delivered);
    return ranges.run(this.r.held, from + 1)?.[1] ?? from;
  }

  /** The newest message that the user can see, if it is known. */
  get preview(): MessageRecord | undefined {
    const { preview, held, last } = this.r;
    return preview && (preview.seq === last || ranges.run(held, last)?.[0]! <= preview.seq + 1) ? preview : undefined;
  }

  /** Notes that messages are held as they were at a version: what was changed since may
   * have to be asked for. */
  asOf(version: number): void {
    this.r.known = Math.min(this.r.known, version);
    this.sure = Math.min(this.sure, version);
    if (this.reread) this.reread.asOf = Math.min(this.reread.asOf, version);
  }

  /** Whether messages that are held were changed in ways that are not known here. */
  get stale(): boolean {
    return this.r.amended > this.sure && this.r.held.length > 0 && !this.r.left;
  }

  /** Keeps a message for the list, and for the next event. */
  remember(m: MessageRecord): void {
    if (this.r.preview === undefined || m.seq >= this.r.preview.seq) this.r.preview = m;
    if (m.seq <= this.told) return;
    if (this.untold.size >= untoldMax) this.untold.clear(); // the store has them
    this.untold.set(m.seq, m);
  }

  /** Starts the wait of slow mode after a message of the user, in any thread. `at` is by this device's clock. */
  wrote({ seq, kind, notice, card }: MessageRecord, at: number): void {
    const { controls, slow } = this.r;
    if (!controls?.slowMode || kind === wire.KIND_SYSTEM || notice || seq <= (slow?.seq ?? 0)) return;
    if (/^{"type":"call".*"follows"/.test(card ?? "")) return; // the server exempts it
    this.r.slow = { seq, until: at + controls.slowMode * 1000 };
  }

  /** Takes a message into the counts, once: those up to `counted` are in. */
  count(seq: number, t: Tally): void {
    if (seq > this.r.counted && this.#after.size < afterMax) this.#after.set(seq, t);
  }

  /** Counts the messages that follow `counted`. It returns false when one is held
   * that it knows nothing of: then the counts must be asked for. */
  fold(): boolean {
    const r = this.r;
    for (;;) {
      const t = this.#after.get(r.counted + 1);
      if (!t) return !this.holds(r.counted + 1);
      this.#after.delete(++r.counted);
      if (t.counts) r.ordinal++;
      if (t.ordinal > 0) r.ordinal = t.ordinal;
      if (t.own && t.counts) r.own++;
      this.clearIfRead();
    }
  }

  /**
   * Clears the unread counts if the read mark is at the last counted message. Call it whenever either moves: a mark can be
   * ahead of the counts, and the server pushes no state to the session that has read to the end.
   */
  clearIfRead(): void {
    const { r } = this;
    if (r.counted !== r.read) return;
    r.readOrdinal = r.ordinal;
    r.ownAtRead = r.own;
    for (const what of tallied) r[what] = 0; // what came after the mark is in `since`
  }

  /** Takes what came after the state into the counts that it brought. It returns false when
   * it can not: then the counts must be asked for. */
  tally(t: TallyRecord): boolean {
    const { since, tallied, read } = this.r;
    if (t.seq <= read || (t.version > 0 ? t.version <= tallied.amended : t.seq <= tallied.last)) return true;
    if (t.version > 0 && since.some((old) => old.seq === t.seq && old.version > 0)) return true; // a deleted root still changes
    if (since.length >= sinceMax) return false;
    since.push(t);
    return true;
  }

  /** What waits for the user, in the timeline and in threads. Every badge and notification of the device follows from it. */
  get waiting(): { readonly unread: number; readonly totalUnread: number; readonly mentions: number } {
    const { r, unreadThreads } = this;
    if (r.left) return { unread: 0, totalUnread: 0, mentions: 0 };
    const unread = Math.max(r.ordinal - r.readOrdinal - (r.own - r.ownAtRead) - this.sum("gone"), 0) + ranges.size(r.unseen ?? []);
    return {
      unread,
      totalUnread: Math.max(unread - Math.max(this.sum("unreadBlocked"), 0), 0) + sumOf(unreadThreads, "unread"),
      mentions: Math.min(Math.max(this.sum("mentions"), 0) + sumOf(unreadThreads, "mentions"), mentionsMax),
    };
  }

  /** The unread threads, with the unseen replies, of which the server does not know. */
  get unreadThreads(): NonNullable<ConversationRecord["threads"]> {
    const threads = new Map(this.statedThreads.map((t) => [t.root, t]));
    for (const { seq, root } of (!this.r.left && this.r.unseenReplies) || []) {
      const t = threads.get(root) ?? { root, first: seq, last: seq, unread: 0, mentions: 0 };
      threads.set(root, { ...t, first: Math.min(t.first, seq), last: Math.max(t.last, seq), unread: t.unread + 1 });
    }
    return [...threads.values()];
  }

  /** The server's unread threads, without those that the user has marked since the state. */
  get statedThreads(): NonNullable<ConversationRecord["threads"]> {
    const { left, threads = [], threadMarks = [] } = this.r;
    return left ? [] : threads.filter(({ root, last }) => !threadMarks.some((mark) => mark.thread === root && mark.read >= last));
  }

  /** A count with what came since, behind the read mark. */
  sum(what: Tallied): number {
    const { r } = this;
    return (r[what] ?? 0) + sumOf(r.since.filter((t) => t.seq > r.read), what);
  }

  /** Sets those counts to the sums over all messages after the read mark. What came since stays noted until a state has it. */
  recount(messages: readonly Partial<TallyRecord>[]): void {
    for (const what of tallied) this.r[what] = (this.r[what] ?? 0) + sumOf(messages, what) - this.sum(what);
  }

  /**
   * Takes over a state of the server: each part of it by what orders that part, so
   * that states, messages and marks may come in any order. The counts at a sequence
   * and the marks never change, so the higher ones are the newer ones; the rest is
   * ordered by the version.
   */
  adopt(w: wire.State): void {
    const r = this.r;
    if (w.left) {
      if (w.version === 0 || w.version >= r.version) {
        r.left = true;
        if (r.kind === wire.CONVERSATION_CHANNEL) [r.removed, r.visiting] = [w.removed, false];
        r.role = wire.ROLE_NONE;
        r.version = Math.max(r.version, w.version);
        r.changed = Math.max(r.changed, w.changed);
      }
      return;
    }
    if (w.last >= r.counted && w.version >= r.version) {
      [r.counted, r.ordinal, r.own] = [w.last, w.ordinal, w.own];
      for (const seq of this.#after.keys()) if (seq <= w.last) this.#after.delete(seq);
      if (w.read < r.read) this.clearIfRead();
    }
    r.last = Math.max(r.last, w.last);
    if (w.read >= r.read && w.version >= r.tallied.version) {
      r.mentions = w.mentions - sumOf(w.threads, "mentions"); // those end with their threads, and not with the read mark
      [r.gone, r.unreadBlocked, r.tallied] = [w.gone, w.unreadBlocked, { version: w.version, amended: w.amended, last: w.last }];
      r.since = r.since.filter((t) => (t.version > 0 ? t.version > w.amended : t.seq > w.last));
    }
    if (this.reread && w.amended > r.amended) this.reread.gap = true; // a state does not say what was changed
    r.amended = Math.max(r.amended, w.amended);
    r.active = Math.max(r.active, w.active);
    if (w.encryptedSince) r.encryptedSince = Math.min(r.encryptedSince || Infinity, w.encryptedSince);
    r.groupEntries = Math.max(r.groupEntries ?? 0, w.groupEntries);
    if (w.read >= r.read) [r.read, r.readOrdinal, r.ownAtRead] = [w.read, w.readOrdinal, w.ownAtRead];
    r.delivered = Math.max(r.delivered, w.delivered);
    // Large groups keep no delivered mark; what was read was delivered.
    r.confirmedDelivered = Math.max(r.confirmedDelivered, w.delivered, w.read);
    r.confirmedRead = Math.max(r.confirmedRead, w.read);
    // An erased peer has no user ID, and an older state does not bring it back.
    if (w.peer?.user === "") r.members = r.members.filter((m) => !m.user);
    if (w.peer && !(w.peer.user && this.member(""))) this.raise(memberOf(w.peer));
    if (w.version < r.version) return;
    r.version = w.version;
    r.left = false;
    r.kind = w.kind;
    r.title = w.title;
    r.picture = w.picture;
    if (JSON.stringify(w.policy) !== JSON.stringify(r.policy)) r.policy = w.policy; // or it looks new
    r.size = w.members;
    r.timer = w.timer;
    if (w.metadata !== r.metadata) this.metadataView = undefined;
    r.metadata = w.metadata;
    r.externalId = w.externalId;
    r.backendOwned = w.backendOwned;
    const controls = w.controls && controlsOf(w.controls);
    if (r.slow && r.controls?.slowMode) r.slow = { ...r.slow, until: r.slow.until + ((controls?.slowMode ?? 0) - r.controls.slowMode) * 1000 };
    if (JSON.stringify(controls) !== JSON.stringify(r.controls)) r.controls = controls;
    // Members that were stored before the first `may` lack the mark of service accounts.
    if (w.may && !r.may && r.membersKnown) this.membersStale = true;
    r.may = w.may;
    r.silence = w.silencedUntil > 0 ? { until: w.silencedUntil, mayAfter: w.mayAfterSilence } : undefined;
    r.archived = w.archived;
    r.pinned = w.pinned;
    r.pinnedMessages = w.pins;
    r.call = w.call;
    r.threads = w.threads;
    r.blocked = w.blocked;
    r.role = w.role;
    // What was read here and is not known there yet will take the flag away.
    r.markedUnread = w.markedUnread && w.read >= r.read;
    r.mutedUntil = w.mutedUntil;
    r.changed = Math.max(r.changed, w.changed);
  }

  member(user: string): MemberRecord | undefined {
    return this.r.members.find((m) => m.user === user);
  }

  /** Takes over what is heard of a member. Marks only rise. */
  raise(m: MemberRecord): void {
    this.memberViews = undefined;
    const o = this.member(m.user);
    if (o === undefined) {
      this.r.members.push(m);
      return;
    }
    this.r.members[this.r.members.indexOf(o)] = { ...m, delivered: Math.max(o.delivered, m.delivered), read: Math.max(o.read, m.read) };
  }

  /** Raises the ticks to what all others have. They never fall: somebody who joins
   * later does not take back what was shown. */
  tick(): void {
    const r = this.r;
    if (r.kind === wire.CONVERSATION_CHANNEL || r.kind === wire.CONVERSATION_GROUP && !r.membersKnown) return;
    let [delivered, read, others] = [r.last, r.last, false];
    // Service accounts count only where no other person could read, and in an encrypted conversation.
    const peopleOnly = !r.encryptedSince && r.members.some((m) => m.role !== wire.ROLE_NONE && !m.service);
    for (const m of r.members) {
      if (m.role === wire.ROLE_NONE || m.service && peopleOnly) continue;
      others = true;
      // Large groups keep no delivered mark; who has read has it.
      delivered = Math.min(delivered, Math.max(m.delivered, m.read));
      read = Math.min(read, m.read);
      if (delivered <= r.tickDelivered && read <= r.tickRead) return;
    }
    if (!others) return;
    r.tickDelivered = Math.max(r.tickDelivered, delivered);
    r.tickRead = Math.max(r.tickRead, read);
  }

  /** What the store keeps: a copy that shares nothing which changes. Members are replaced, never modified. */
  snapshot(): ConversationRecord {
    return { ...this.r, members: [...this.r.members], since: [...this.r.since] };
  }
}

/** A conversation of which nothing is known. */
export function blankRecord(id: string, incarnation: bigint): ConversationRecord {
  return {
    id, kind: 0, title: "", picture: "", policy: undefined, timer: 0, size: 0, changed: 0, active: 0, role: 0,
    markedUnread: false, mutedUntil: 0, archived: false, pinned: false, blocked: false, left: false,
    last: 0, held: [], tail: 0,
    delivered: 0, read: 0, confirmedDelivered: 0, confirmedRead: 0,
    members: [], membersKnown: false, tickDelivered: 0, tickRead: 0,
    ordinal: 0, readOrdinal: 0, own: 0, ownAtRead: 0, counted: 0,
    gone: 0, mentions: 0, tallied: { version: 0, amended: 0, last: 0 }, since: [],
    amended: 0, known: Infinity, hidden: [],
    version: 0, incarnation, doubt: [], doubtAmended: false,
  };
}

export function memberOf(w: wire.Member): MemberRecord {
  return {
    user: w.user, name: w.name, picture: w.picture, role: w.role, delivered: w.delivered, read: w.read,
    ...(w.service && { service: true }), ...(w.silencedUntil > 0 && { silencedUntil: w.silencedUntil }),
  };
}

export function messageOf(conversation: string, w: Translated): MessageRecord {
  return {
    conversation, seq: w.seq, from: w.from, at: w.at, kind: w.kind, stream: w.stream, number: w.number,
    ...(w.kind === wire.KIND_TEXT ? { text: w.text } : w.data.length > 0 ? { data: w.data } : {}),
    ...(!w.event ? {} : { event: w.event }), ...(w.unreadable && { unreadable: w.unreadable }), ...(w.waiting && { waiting: true }),
    ...(w.replyTo > 0 && { replyTo: w.replyTo }), ...(w.forwarded && { forwarded: true }),
    ...(w.mentions.length > 0 && { mentions: w.mentions }), ...(w.media.length > 0 && { media: w.media.map(toHex) }),
    ...(w.imported !== 0 && { imported: w.imported }), ...(w.metadata && { metadata: w.metadata }),
    amended: w.amended, ...(w.editedAt > 0 && { editedAt: w.editedAt }), ...(w.deleted && { deleted: true }), ...(w.moderated && { moderated: true }),
    ...(w.reactions.length > 0 && { reactions: w.reactions }), ...(w.streaming && { streaming: true }),
    ...(w.card && { card: w.card }), ...(w.mentionsEveryone && { mentionsEveryone: true }),
    ...(w.notice && { notice: true }), ...(w.silent && { silent: true }),
    ...(w.markdown && { markdown: true }), ...(w.failed && { failed: true }),
    ...annotationsOf(w.annotations),
    ...(w.thread > 0 && { thread: w.thread }), ...(w.threadOnly && { threadOnly: true }),
    ...(w.uncounted !== undefined && { uncounted: w.uncounted }), ...(w.fromStaff && { fromStaff: true }),
  };
}
