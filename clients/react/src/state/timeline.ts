import type { Client, ConversationId, Draft, Item, Message, Timeline as Source, TimelineRow } from "@parleychat/client";

/** A page is drawn within a frame, and every row that is kept is in the DOM. */
const limits = { pageSize: 16, rowsMax: 140 };
/** How many of the user's own messages in a row go without a read mark. Unread messages are looked for from that mark on. */
const unmarkedMax = 10;
const none: readonly never[] = [];

/** Which of a conversation's messages to show. By default, all are shown. */
export interface UseConversationOptions {
  /** Shows only this root and its replies. */
  readonly thread?: number | undefined;
  /** Leaves out the replies that are only in a thread, and keeps them unread. */
  readonly collapseThreads?: boolean | undefined;
}

/** Timeline presents the SDK's timeline as the message lists read it. It starts at the first `open`. */
export class Timeline {
  items: readonly Item[] = [];
  from = 1;
  to = 0;
  before = false; // there is more in front of it
  after = false; // and behind it
  loaded = false;
  busy: "older" | "newer" | null = null;
  partial = false; // what lies next to it could not be read
  /** The list sets this. It returns true while the reader has scrolled back. */
  hold: (() => boolean) | undefined;
  /** The first message that the user has missed. A list that follows new messages must not scroll past it, and clears it when it stops. */
  missed: number | undefined;
  private requested: number | undefined;
  private stops: (() => void)[] = [];
  private source: Source | undefined;
  private latestLoad: Promise<void> | undefined;
  private closed = false;
  private filtered: { all: readonly Draft[]; shown: readonly Draft[] } | undefined;

  constructor(
    readonly client: Client,
    readonly id: ConversationId,
    /** `pushed` is false if the change ends a load. */
    private readonly changed: (pushed?: boolean) => void,
    readonly view: UseConversationOptions = {},
  ) {}

  close(): void {
    this.closed = true;
    this.source?.close();
    for (const stop of this.stops) stop();
  }

  /** open reads the newest messages, or those around a sequence. */
  async open(around?: number): Promise<void> {
    if (this.closed) return;
    if (this.source) return this.load("newer", this.source.jumpTo(around));
    try {
      this.source = this.client.timeline(this.id, { ...limits, ...this.view, around, hold: () => !!(this.missed || this.hold?.()) });
      this.source.subscribe(() => this.update(this.loaded && !this.busy));
    } catch {
      this.loaded = true; // the ID is invalid
      this.changed();
    }
  }

  newest(): Promise<void> {
    return this.open();
  }

  /** Sets `missed` when a sync brings messages, or they arrive while nobody looks. That happens before the list can show them. */
  trackMissed(visible: () => boolean, found: (seq: number | undefined) => void): void {
    const { client, id } = this;
    let known = { last: client.conversation(id)?.last ?? 0, count: this.unread.count };
    const check = () => {
      const { last = 0, read = 0 } = client.conversation(id) ?? {};
      const { first, count } = this.unread;
      const online = client.connection.status === "online";
      if (online && count === 0) {
        this.missed = undefined;
      } else if ((last > known.last || count > known.count) && !(online && visible())) {
        this.missed = this.view.thread ? first : Math.min(first ?? Infinity, read + 1);
        if (count > 0) found(this.missed);
      }
      known = { last, count };
    };
    this.stops = [client.on("conversation", (e) => e.id === id && check()), client.on("connection", check)];
  }

  /** Reports whether the first missed message is still to be loaded, and loads it unless it will be appended. */
  seekMissed(): boolean {
    const { missed } = this;
    if (!missed || (missed >= this.from && missed <= this.to)) return false;
    if (missed < this.from && this.hasAllUnread()) return false;
    if (this.busy || (missed > this.to && !this.after)) return true;
    if (this.requested === missed) return this.partial; // otherwise it no longer exists
    this.requested = missed;
    void this.open(missed);
    return true;
  }

  /** The messages between the read mark and this page may all be the user's own, sent by a backend or imported. */
  private hasAllUnread(): boolean {
    const { read = 0, firstUnseen } = this.client.conversation(this.id) ?? {};
    const counts = (i: Item) => i.type === "message" && !i.own && i.kind !== "system" && !i.threadOnly && i.seq > read && !i.deleted;
    return !firstUnseen && this.items.filter(counts).length >= Math.max(this.unread.count, 1);
  }

  async older(): Promise<void> {
    if (this.before && !this.busy && !this.partial) await this.load("older", this.source!.loadOlder());
  }

  async newer(): Promise<void> {
    if (this.after && !this.busy && !this.partial) await this.load("newer", this.source!.loadNewer());
  }

  /** message is undefined while it is being read, and null if it can not be shown. */
  message(seq: number): Message | null | undefined {
    return this.source?.message(seq);
  }

  /** The SDK's rows, which have the senders' names. */
  get rows(): readonly TimelineRow[] {
    return this.source?.state.rows ?? none;
  }

  /** The drafts that follow the items. A failed reply is also shown outside its thread, which the user may have closed. */
  get drafts(): readonly Draft[] {
    if (this.after) return none;
    const { thread, collapseThreads } = this.view;
    const belongs = (d: Draft) => (thread ? d.thread === thread : !collapseThreads || !d.threadOnly || d.status === "failed");
    const all = this.client.drafts(this.id);
    if (this.filtered?.all !== all) this.filtered = { all, shown: all.filter(belongs) };
    return this.filtered.shown;
  }

  /** The number of unread messages in this view, and the sequence at which they start. */
  get unread(): { count: number; first: number | undefined } {
    const c = this.client.conversation(this.id);
    const { thread, collapseThreads } = this.view;
    const runs: { first: number; count: number }[] =
      c?.unreadThreads?.filter(({ root }) => (thread ? root === thread : !collapseThreads)) ?? [];
    if (c && !thread && (c.unread > 0 || c.firstUnseen)) runs.push({ first: c.firstUnseen ?? c.read + 1, count: c.unread });
    return {
      count: runs.reduce((sum, run) => sum + run.count, 0),
      first: runs.length > 0 ? Math.min(...runs.map((run) => run.first)) : undefined,
    };
  }

  /** The number of unread messages in this view that mention the user. */
  get mentions(): number {
    const c = this.client.conversation(this.id);
    const { thread, collapseThreads } = this.view;
    const threads = c?.unreadThreads?.filter(({ root }) => (thread ? root === thread : collapseThreads)) ?? [];
    const inThreads = threads.reduce((sum, { mentions = 0 }) => sum + mentions, 0);
    return thread ? inThreads : (c?.mentions ?? 0) - inThreads;
  }

  /** Reports whether `markRead` is worth a request. The user's own messages are never unread. */
  unreadUpTo(seq: number): boolean {
    const c = this.client.conversation(this.id);
    const { thread } = this.view;
    if (!c) return false;
    if (thread) return !!c.unreadThreads?.some(({ root, first }) => root === thread && first <= seq);
    const own = this.items.filter((i) => i.type === "message" && i.own && i.kind !== "system" && !i.threadOnly && i.seq > c.read).length;
    const onlyOwn = own === c.last - c.read && own <= unmarkedMax && !c.markedUnread && c.unread === 0;
    return (seq > c.read && !onlyOwn) || this.shownThreads(seq).length > 0;
  }

  /** Returns the unread threads that the timeline shows up to a sequence. A collapsed one shows those whose root is out of reach. */
  private shownThreads(seq: number) {
    const shown = (last: number) => !this.view.collapseThreads || this.items.some((i) => i.type === "message" && i.seq === last);
    return this.client.conversation(this.id)?.unreadThreads?.filter(({ last }) => last <= seq && shown(last)) ?? [];
  }

  /** Marks what this timeline shows as read, up to a sequence. It never rejects. */
  async markRead(seq: number): Promise<void> {
    const { client, id } = this;
    const { thread, collapseThreads } = this.view;
    const marking = thread ? client.markThreadRead(id, thread, seq) : client.markRead(id, seq, { timelineOnly: !!collapseThreads });
    const rootless = collapseThreads && !thread ? this.shownThreads(seq) : [];
    await Promise.allSettled([marking, ...rootless.map(({ root, last }) => client.markThreadRead(id, root, last))]);
  }

  private async load(way: "older" | "newer", loading: Promise<void>): Promise<void> {
    this.busy = way;
    this.latestLoad = loading;
    await loading;
    // A jump has replaced this load. If the list seemed idle now, it would jump again and cancel that one, without end.
    if (this.latestLoad !== loading) return;
    this.busy = null;
    this.update();
  }

  private update(pushed = false): void {
    if (this.closed) return;
    const { rows, from, to, hasOlder, hasNewer, loading, partial } = this.source!.state;
    const items = rows.flatMap((row) => row.message ?? row.withheld ?? []);
    if (items.length !== this.items.length || items.some((item, i) => item !== this.items[i])) this.items = items;
    Object.assign(this, { from, to, before: hasOlder, after: hasNewer, loaded: !loading, partial });
    this.changed(pushed);
  }
}
