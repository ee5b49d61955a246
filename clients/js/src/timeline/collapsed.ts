import type { ClientApi, ConversationId, Draft, HistoryQuery, Item, Page, Range } from "../api.js";
import type { ReplyRun, TimelineQuery } from "../core/timeline-page.js";
import { endOf, firstRows, isRow, lastRows, skipped, startOf, within } from "./items.js";
import type { Selection } from "./window.js";

/** The further pages that one read takes to fill the screen. Together they pass the longest thread. */
const pageSize = 200;
const pagesMax = 60;
/** How many roots are remembered. It is more than one page can name. */
const rootsMax = 1_000;

/** Whether an item is a root from which the user can open the thread. A server can put a summary where no screen shows it. */
const opensThread = (item: Item | undefined): boolean =>
  item?.type === "message" && !item.unreadable && !item.threadOnly && item.kind !== "system" && !item.event && !!item.replies;

/** Returns the root of a thread-only reply that still exists. */
const rootOf = (item: Item): number | undefined => (item.type === "message" && item.threadOnly && !item.deleted ? item.thread : undefined);

/** Returns the threads of a run of replies that the server has left out. */
const rootsOfRun = (item: Item): readonly number[] => (item as Partial<ReplyRun>).roots ?? [];

/** Chooses everything but the thread-only replies that the user can reach through their root. */
export class Collapsed implements Selection {
  /** Whether each root opens its thread. */
  readonly #roots = new Map<number, boolean>();

  /** `outdated` is called when replies must appear or disappear, because their root has. */
  constructor(
    private readonly client: ClientApi,
    private readonly id: ConversationId,
    private readonly outdated: () => void,
  ) {}

  roots(): number[] {
    return [...this.#roots.keys()];
  }

  /** A failed first reply has no summary that would lead to it. */
  showsDraft({ threadOnly, status }: Draft): boolean {
    return !threadOnly || status === "failed";
  }

  doubt({ from, to }: Range): void {
    void this.#lookUp(this.roots().filter((root) => root >= from && root <= to));
  }

  /** Events cannot wait, so a reply is left out until its root turns out to be missing. */
  choose(items: readonly Item[]): Item[] {
    const changed = this.roots().flatMap((root) => within(items, root, root).map((item) => [root, opensThread(item)] as const));
    const unknown = this.#unknownRoots(items);
    this.#learn([...changed, ...unknown.map((root) => [root, true] as const)]);
    void this.#lookUp(unknown);
    return this.#collapse(items);
  }

  async read(query: HistoryQuery & { readonly limit: number }, to?: number): Promise<Page> {
    let page = await this.#page(query.around === undefined ? { ...query, rows: query.limit, to } : query);
    if (to !== undefined) return page;
    const wanted = page.items.some((item) => "roots" in item) ? query.limit : page.items.length;
    const rows = page.items.filter(isRow).length;
    if (query.after !== undefined) return this.#extended(page, wanted, false);
    if (query.around !== undefined) page = await this.#extended(page, Math.ceil((rows + wanted) / 2), false);
    return this.#extended(page, wanted, true);
  }

  /** Adds to one end of a page until it has a number of rows. */
  async #extended(page: Page, rows: number, backward: boolean): Promise<Page> {
    for (let n = 0; n < pagesMax && !page.partial && (backward ? page.before : page.after); n++) {
      const lacking = rows - page.items.filter(isRow).length;
      if (lacking <= 0) break;
      const next = await this.#page({ ...(backward ? { before: page.from } : { after: page.to }), limit: pageSize, rows: lacking });
      const added = backward ? lastRows(next.items, lacking) : firstRows(next.items, lacking);
      const items = backward ? [...added, ...page.items] : [...page.items, ...added];
      const from = startOf(items[0]!);
      const to = endOf(items.at(-1)!);
      page = { items, from, to, before: from > 1, after: backward ? page.after : next.after || to < next.to, partial: next.partial };
    }
    return page;
  }

  async #page(query: TimelineQuery): Promise<Page> {
    const page = await this.client.history(this.id, query);
    await this.#lookUp(this.#unknownRoots(page.items));
    if (page.items.flatMap(rootsOfRun).some((root) => !this.#roots.get(root))) return this.#page({ ...query, rows: 0 });
    return { ...page, items: this.#collapse(page.items) };
  }

  #collapse(items: readonly Item[]): Item[] {
    return items.map((item) => {
      const hidden = item.type === "message" && item.threadOnly && (item.deleted || this.#roots.get(item.thread ?? 0));
      return hidden ? skipped(this.id, item.seq, item.seq) : item;
    });
  }

  #unknownRoots(items: readonly Item[]): number[] {
    const roots = new Set(items.flatMap((item) => rootOf(item) ?? rootsOfRun(item)));
    return [...roots].filter((root) => !this.#roots.has(root));
  }

  /** A root that cannot be read now counts as missing. */
  async #lookUp(roots: readonly number[]): Promise<void> {
    const reads = roots.map(async (root) => {
      const page = await this.client.history(this.id, { after: root - 1, limit: 1 }).catch(() => undefined);
      return [root, opensThread(page?.items[0])] as const;
    });
    this.#learn(await Promise.all(reads));
  }

  #learn(roots: readonly (readonly [root: number, opens: boolean])[]): void {
    const changed = roots.some(([root, opens]) => this.#roots.get(root) === !opens);
    for (const [root, opens] of roots) this.#roots.set(root, opens);
    for (const root of this.roots().slice(0, -rootsMax)) this.#roots.delete(root);
    if (changed) this.outdated();
  }
}
