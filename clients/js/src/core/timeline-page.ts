import type { HistoryQuery, Item, Page, Withheld } from "../api.js";
import type { ParleyError } from "../errors.js";
import * as ranges from "../ranges.js";
import { fromHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import type { Asker } from "./ask.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";
import { pageMax } from "./pull.js";

/** How many runs of replies a conversation remembers. */
const runsMax = 256;
/** Each run splits a held range, of which there can be 256. From this many on, the older half is evicted. */
const heldMax = 128;

/** With `rows`, a page can end at that many messages of the timeline or at the sequence `to`, and `limit` counts a run as one. */
export interface TimelineQuery extends HistoryQuery {
  readonly rows?: number;
  readonly to?: number | undefined;
}

/** Thread-only replies that the server has left out, and their threads. */
export interface ReplyRun extends Withheld {
  readonly skipped: true;
  readonly roots: readonly number[];
}

/** Reads history without the long runs of replies. Returns undefined if the conversation must be read in full. */
export async function timelinePage(core: Core, asker: Asker, v: Conv, q: TimelineQuery): Promise<Page | undefined> {
  if (v.r.held.length >= heldMax) core.cache.evict(v, v.r.held.at(-heldMax / 2)![0] - 1, 1);
  v.reading++;
  try {
    return await collect(core, asker, v, q);
  } finally {
    v.reading--;
  }
}

async function collect(core: Core, asker: Asker, v: Conv, q: TimelineQuery): Promise<Page | undefined> {
  const { r } = v;
  const { after, before = Infinity, limit = pageMax } = q;
  const backward = after === undefined;
  const [first, last] = [(after ?? 0) + 1, Math.min(r.last, before - 1, q.to ?? Infinity)];
  const items: Item[] = [];
  let [from, to, rows, asked] = [first, last, q.rows!, 0]; // from..to is still to be read
  let partial = false;
  while (from <= to && rows > 0 && items.length < limit && !partial) {
    // The server is not trusted to say which encrypted messages are replies.
    if (v.r !== r || core.gate.pins.has(r.id)) return undefined;
    const edge = backward ? to : from;
    const some = await known(core, v, { from, to, backward }, limit - items.length);
    if (some.length === 0) {
      if (r.held.length >= heldMax) return undefined;
      partial = asked === edge || !(await fetchPage(core, asker, v, { from, to, backward, timelineLimit: rows }));
      asked = edge;
    }
    for (const item of backward ? some.reverse() : some) {
      items.push(item);
      const span = item.type === "message" ? { from: item.seq, to: item.seq } : item;
      if (backward) to = span.from - 1;
      else from = span.to + 1;
      if (item.type === "message" && !item.threadOnly) rows--;
    }
  }
  [from, to] = backward ? [to + 1, last] : [first, from - 1];
  return { items: backward ? items.reverse() : items, from, to, before: from > 1, after: to < r.last, partial };
}

type Rest = Pick<wire.History, "from" | "to" | "backward">;

/** Returns the run or the held items at one end of a range. */
async function known(core: Core, { r }: Conv, { from, to, backward }: Rest, limit: number): Promise<(Item | ReplyRun)[]> {
  const edge = backward ? to : from;
  const run = r.replyRuns?.find((run) => run.from <= edge && edge <= run.to);
  if (run) {
    const span = { from: Math.max(run.from, from), to: Math.min(run.to, to) };
    return [{ type: "withheld", conversation: r.id, ...span, skipped: true, roots: run.roots }];
  }
  const held = ranges.run(ranges.within(r.held, Math.max(from, edge - limit + 1), Math.min(to, edge + limit - 1)), edge);
  return held ? [...(await core.calls.messages(r.id, ...held)).items] : [];
}

/** Stores a page and its runs. Returns false if the server is unreachable. */
async function fetchPage(core: Core, asker: Asker, v: Conv, q: Rest & { timelineLimit: number }): Promise<boolean> {
  if (!core.session && core.connection.status === "offline") return false;
  const { r } = v;
  const { amended } = r;
  const { incarnation } = core.meta;
  const m = await asker.ask({ history: { conversation: fromHex(r.id), ...q, limit: pageMax } }, true).catch((e: ParleyError) => {
    if (e.code !== "network") throw e;
  });
  if (!m?.page || !core.holds(v) || core.meta.incarnation !== incarnation) return false;
  const isRun = (item: wire.Item) => item.withheld?.reason === wire.REPLIES;
  const runs = m.page.items.filter(isRun).map(({ withheld }) => ({ from: withheld!.from, to: withheld!.to, roots: withheld!.roots }));
  const others = r.replyRuns?.filter((old) => !runs.some(({ from, to }) => from <= old.from && old.to <= to)) ?? [];
  r.replyRuns = [...runs, ...others].slice(0, runsMax);
  core.inbox.takePage(v, { ...m.page, items: m.page.items.filter((item) => !isRun(item)) }, amended);
  return true;
}
