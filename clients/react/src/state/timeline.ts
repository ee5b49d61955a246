import type { Client, Conversation, ConversationId, Item, Message, Timeline as Source } from "@parleychat/client";

/** A page is drawn within a frame, and every row that is kept is in the DOM. */
const limits = { pageSize: 16, rowsMax: 140 };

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
  private source: Source | undefined;
  private latestLoad: Promise<void> | undefined;
  private closed = false;

  constructor(
    private readonly client: Client,
    readonly id: ConversationId,
    private readonly changed: () => void,
  ) {}

  close(): void {
    this.closed = true;
    this.source?.close();
  }

  /** open reads the newest messages, or those around a sequence. */
  async open(around?: number): Promise<void> {
    if (this.closed) return;
    if (this.source) return this.load("newer", this.source.jumpTo(around));
    try {
      this.source = this.client.timeline(this.id, { ...limits, around });
      this.source.subscribe(() => this.update());
    } catch {
      this.loaded = true; // the ID is invalid
      this.changed();
    }
  }

  newest(): Promise<void> {
    return this.open();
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

  private async load(way: "older" | "newer", loading: Promise<void>): Promise<void> {
    this.busy = way;
    this.latestLoad = loading;
    await loading;
    // A jump has replaced this load. If the list seemed idle now, it would jump again and cancel that one, without end.
    if (this.latestLoad !== loading) return;
    this.busy = null;
    this.update();
  }

  private update(): void {
    if (this.closed) return;
    const { rows, from, to, hasOlder, hasNewer, loading, partial } = this.source!.state;
    const items = rows.flatMap((row) => row.message ?? row.withheld ?? []);
    if (items.length !== this.items.length || items.some((item, i) => item !== this.items[i])) this.items = items;
    Object.assign(this, { from, to, before: hasOlder, after: hasNewer, loaded: !loading, partial });
    this.changed();
  }
}

/** firstUnread is the sequence behind which a reader goes on; nothing if all is read. */
export const firstUnread = (c: Conversation | undefined): number | undefined =>
  c?.firstUnseen ?? (c && c.unread > 0 ? c.read + 1 : undefined);
