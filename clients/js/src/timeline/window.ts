import type { ClientApi, ConversationId, Draft, Events, HistoryQuery, Item, Page, Range } from "../api.js";
import { isRoom } from "../room.js";
import { endOf, firstRows, folded, isRow, lastRows, replaced, startOf, within } from "./items.js";

/** The limit of `history`. */
const readMax = 500;
/** How many changed items are remembered during a read. Beyond it, the window is read again. */
const missedMax = 1_000;

/** Chooses the messages of a timeline that shows only a part of its conversation. */
export interface Selection {
  /** Like `history`, but `limit` counts only the chosen messages. It need not read beyond the sequence `to`. */
  read(query: HistoryQuery & { readonly limit: number }, to?: number): Promise<Page>;
  /** Replaces the items that are not chosen with skipped ones. */
  choose(items: readonly Item[]): Item[];
  showsDraft(draft: Draft): boolean;
  /** The roots whose changes the device must hear of. */
  roots(): number[];
  /** What was read of this range may be out of date. */
  doubt?(range: Range): void;
}

type Load = "jump" | "older" | "newer";

/**
 * The messages of a timeline: one range of sequences without a gap, which moves through the conversation.
 * Events apply at once. Those that arrive during a read also apply to its page, which may be older than they are.
 */
export class MessageWindow {
  items: readonly Item[] = [];
  loaded = false;
  hasNewer = false;
  /** The loads that could not reach the server, each with the call that repeats it. */
  readonly retries = new Map<Load | "reread", () => Promise<void>>();

  /** Rises with each jump, which voids the reads in flight. */
  #epoch = 0;
  #closed = false;
  readonly #loads = new Map<Load, Promise<void>>();
  /** For each read in flight, what has changed since it began. */
  readonly #reads = new Set<{ items: Item[]; outdated: boolean }>();
  /** The highest sequence that an event has announced. */
  #announced = 0;

  constructor(
    private readonly client: ClientApi,
    private readonly id: ConversationId,
    private readonly limits: { readonly pageSize: number; readonly rowsMax: number },
    private readonly changed: () => void,
    private readonly selection?: Selection,
    private readonly hold?: () => boolean,
  ) {}

  get from(): number {
    return this.items.length > 0 ? startOf(this.items[0]!) : 1;
  }

  get to(): number {
    return this.items.length > 0 ? endOf(this.items.at(-1)!) : 0;
  }

  close(): void {
    this.#closed = true;
  }

  /** Drops everything, because the sequences are gone or stand for other messages. */
  reset(): void {
    this.items = [];
    this.#announced = 0;
    void this.jump();
    this.changed();
  }

  jump(around?: number): Promise<void> {
    const { pageSize } = this.limits;
    this.#epoch++;
    this.#loads.clear();
    return this.#load("jump", async () => {
      const epoch = this.#epoch;
      const query = around === undefined ? { limit: 2 * pageSize } : { around, limit: 3 * pageSize };
      if (!this.loaded && this.client.connection.status !== "online") await this.#showHeld(around);
      if (epoch !== this.#epoch) return;
      await this.#read(query, (items, partial, after) => {
        this.retries.clear();
        if (partial) this.retries.set("jump", () => this.jump(around));
        this.loaded = true;
        if (partial && items.length === 0) return;
        this.hasNewer = after && around !== undefined;
        // A message that arrived during the read is already shown, and must not vanish until the next read.
        const next = items.length > 0 && !this.hasNewer ? endOf(items.at(-1)!) + 1 : Infinity;
        this.#set(this.from <= next ? [...items, ...within(this.items, next, this.to)] : items, "newest");
      });
    });
  }

  /** Shows the device's own messages first, because `history` waits while the client is connecting. */
  async #showHeld(around: number | undefined): Promise<void> {
    const { pageSize } = this.limits;
    const epoch = this.#epoch;
    const last = this.client.conversation(this.id)?.last ?? 0;
    const to = Math.min((around ?? last) + pageSize, last);
    const held = await this.client.messages(this.id, { from: to - 2 * pageSize + 1, to }).catch(() => undefined);
    const newest = held?.items.at(-1);
    if (!held || !newest || epoch !== this.#epoch) return;
    const hole = held.holes.filter((range) => range.to < endOf(newest)).at(-1);
    this.#set(this.#chosen(within(held.items, (hole?.to ?? 0) + 1, to)), "newest");
    this.hasNewer = this.to < last;
    this.loaded = true;
    this.changed();
  }

  older(): Promise<void> {
    const jumping = this.#loads.get("jump");
    if (jumping) return jumping.then(() => this.older());
    if (this.from <= 1) return Promise.resolve();
    return this.#load("older", () => {
      const before = this.from;
      return this.#read({ before, limit: this.#limitBeside(this.items[0]) }, (items, partial) => {
        if (partial) this.retries.set("older", () => this.older());
        else this.retries.delete("older");
        const joins = before === this.from && items.length > 0 && endOf(items.at(-1)!) === before - 1;
        if (joins) this.#set([...lastRows(items, this.limits.pageSize), ...this.items], "oldest");
      });
    });
  }

  newer(): Promise<void> {
    const jumping = this.#loads.get("jump");
    if (jumping) return jumping.then(() => this.newer());
    return this.hasNewer ? this.#append() : Promise.resolve();
  }

  #append(): Promise<void> {
    const { pageSize } = this.limits;
    const after = this.to;
    const announced = this.#announced;
    const limit = this.#limitBeside(this.items.at(-1));
    return this.#load("newer", () =>
      this.#read({ after, limit }, (items, partial, more) => {
        if (partial) this.retries.set("newer", () => this.newer());
        else this.retries.delete("newer");
        if (after !== this.to) return;
        if (items.length === 0 && announced === this.#announced) this.#announced = 0;
        this.#set([...this.items, ...firstRows(items, pageSize)], "newest");
        // A short page has reached what was the end. Events announce the rest.
        const atEnd = items.filter(isRow).length <= pageSize && (!more || (!this.selection && this.to < after + limit));
        this.hasNewer = partial || (this.hasNewer && !atEnd);
      }),
    );
  }

  /** A run of withheld sequences can be long, and fills no screen. */
  #limitBeside(item: Item | undefined): number {
    return item?.type === "withheld" && isRow(item) ? readMax : this.limits.pageSize;
  }

  /** Runs a load, unless one of its kind is running. */
  #load(kind: Load, run: () => Promise<unknown>): Promise<void> {
    const epoch = this.#epoch;
    const load =
      this.#loads.get(kind) ??
      run().then(() => {
        if (epoch !== this.#epoch) return;
        this.#loads.delete(kind);
        this.#catchUp();
        this.changed();
      });
    this.#loads.set(kind, load);
    return load;
  }

  /** Reads a page, and calls `take` before any further event can arrive. A failure counts as an empty, partial page. */
  async #read(
    query: Parameters<Selection["read"]>[0],
    take: (items: Item[], partial: boolean, after: boolean) => void,
    to?: number,
  ): Promise<Page | undefined> {
    const epoch = this.#epoch;
    const missed = { items: [], outdated: false };
    this.#reads.add(missed);
    const page = await (this.selection?.read(query, to) ?? this.client.history(this.id, query)).catch(() => undefined);
    this.#reads.delete(missed);
    if (this.#closed || epoch !== this.#epoch) return undefined;
    take(folded(replaced(page?.items ?? [], missed.items)), page?.partial ?? true, page?.after ?? false);
    if (page && missed.outdated) void this.#reread(page);
    return page;
  }

  async #reread(range: Range): Promise<void> {
    for (let from = Math.max(range.from, this.from); from <= Math.min(range.to, this.to) && !this.#closed;) {
      const to = Math.min(range.to, this.to);
      const take = (items: Item[], partial: boolean) => {
        if (partial) this.retries.set("reread", () => this.#reread({ from: 1, to: Infinity }));
        this.#set(replaced(this.items, items), "newest");
      };
      const page = await this.#read({ after: from - 1, limit: Math.min(to - from + 1, readMax) }, take, to);
      this.changed();
      if (!page) return;
      from = page.to >= from ? page.to + 1 : from + readMax;
    }
  }

  /** Reads everything again, including the pages that are in flight. */
  refresh(): void {
    for (const missed of this.#reads) missed.outdated = true;
    void this.#reread({ from: 1, to: Infinity });
  }

  #chosen(items: readonly Item[]): readonly Item[] {
    return this.selection?.choose(items) ?? items;
  }

  #set(items: readonly Item[], keep: "oldest" | "newest"): void {
    const { rowsMax } = this.limits;
    const all = folded(items);
    if (keep === "oldest" && all.filter(isRow).length > rowsMax) this.hasNewer = true;
    this.items = keep === "oldest" ? firstRows(all, rowsMax) : lastRows(all, rowsMax);
  }

  /** If the window follows the conversation and has missed messages, reads them. After a long absence it starts again at the newest. */
  #catchUp(): void {
    const missing = this.#announced - this.to;
    if (this.#closed || this.hasNewer || missing <= 0 || this.#loads.has("jump") || this.#loads.has("newer")) return;
    if (this.hold?.()) {
      this.hasNewer = true;
    } else if (missing <= (isRoom(this.client.conversation(this.id)) ? this.limits.pageSize : this.limits.rowsMax)) {
      void this.#append();
    } else {
      this.#announced = 0;
      void this.jump();
    }
  }

  apply(event: Events["messages" | "amended"]): void {
    const again = event.type === "amended" ? event.again : event.hole;
    if (again) this.selection?.doubt?.(again);
    event = { ...event, items: this.#chosen(event.items) };
    for (const missed of this.#reads) {
      if (again || missed.items.length + event.items.length > missedMax) missed.outdated = true;
      else missed.items.push(...event.items);
    }
    let items = replaced(this.items, event.items);
    if (event.type === "messages") {
      const newest = event.items.at(-1);
      const fresh = within(event.items, this.to + 1, Infinity);
      this.#announced = newest ? endOf(newest) : (event.hole?.to ?? 0);
      if (this.loaded && !this.hasNewer && fresh[0] && startOf(fresh[0]) === this.to + 1) items = [...items, ...fresh];
    }
    // A user who waits for older messages is looking at the oldest ones.
    if (items !== this.items) this.#set(items, this.#loads.has("older") || this.hold?.() ? "oldest" : "newest");
    if (again) void this.#reread(again);
    this.#catchUp();
    this.changed();
  }
}
