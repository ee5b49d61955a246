import type { Held, HistoryQuery, Item, Message, Page } from "../api.js";
import { ParleyError } from "../errors.js";
import type { FoundMember, MentionQuery, MentionResult } from "../find-api.js";
import * as ranges from "../ranges.js";
import type { Span } from "../store.js";
import { conversationData, itemsOf } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import type { Asker } from "./ask.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";
import type { Lookup } from "./lookup.js";
import { pageMax } from "./pull.js";
import type { Filter, Host, Steps } from "./search.js";
import type { TimelineQuery } from "./timeline-page.js";

/** How many messages `messages` and `history` return at most. */
const messagesMax = 1_000;
const historyMax = 500;

const loadTimelinePage = async () => (await import("./find.js")).timelinePage;

/** The calls that read and search messages. */
export function historyCalls(core: Core, asker: Asker, lookup: Lookup) {
  /** Keeps the conversation's messages from being evicted during a read. */
  async function reading<T>(v: Conv, read: () => Promise<T>): Promise<T> {
    v.reading++;
    try {
      return await read();
    } finally {
      v.reading--;
    }
  }

  /** Returns the items of a held span, or undefined if the store turns out to have lost it. */
  async function storedItems(v: Conv, span: Span): Promise<Item[] | undefined> {
    const read = () => core.messages(v.r.id, ...span, messagesMax);
    let messages = await read();
    if (messages.length === 0) {
      // They are withheld, or the store was cleared. Only a write tells which.
      core.change().meta = true;
      await core.settled();
      if (ranges.missing(v.r.held, ...span).length > 0) return undefined;
      messages = await read();
    }
    return core.shown(itemsOf(v.r.id, span, messages, core.meta.user));
  }

  function heldItems(v: Conv, from: number, to: number): Promise<Held> {
    const held = ranges.within(v.r.held, from, to);
    const holes = ranges.missing(v.r.held, from, to).map(([a, b]) => ({ from: a, to: b }));
    return reading(v, async () => {
      await core.settled();
      const items: Item[] = [];
      for (const span of held) {
        const some = await storedItems(v, span);
        if (!some) return heldItems(v, from, to);
        items.push(...some);
      }
      return { items, holes };
    });
  }

  async function history(id: string, q: TimelineQuery): Promise<Page> {
    if (!core.conversations.has(id)) await lookup.load(id);
    const v = lookup.get(id);
    const timelinePage = q.rows && v.r.threaded ? await loadTimelinePage().catch(() => undefined) : undefined;
    const page = timelinePage && (await timelinePage(core, asker, v, q));
    return page ?? reading(v, () => readPage(v, stretch(q, v.r.last)));
  }

  async function readPage(v: Conv, { from, to, anchor }: Stretch): Promise<Page> {
    let partial = false;
    for (let missing = ranges.missing(v.r.held, from, to); missing.length > 0 && !partial; missing = ranges.missing(v.r.held, from, to)) {
      // From the end that was asked for.
      const hole = anchor === from ? missing[0]! : missing.at(-1)!;
      partial = !(await fill(v, hole, anchor !== from));
    }
    await core.settled();
    const held = partial ? ranges.run(ranges.within(v.r.held, from, to), anchor) : to < from ? undefined : ([from, to] as const);
    const [a, b] = held ?? (anchor === from ? [from, from - 1] : [to + 1, to]);
    const items = held === undefined ? [] : await storedItems(v, held);
    if (!items) return readPage(v, { from, to, anchor });
    return { items, from: a, to: b, before: a > 1, after: b < v.r.last, partial };
  }

  /** Fetches a part of a hole. Returns false if the server is unreachable or returns nothing. */
  async function fill(v: Conv, [from, to]: Span, backward: boolean): Promise<boolean> {
    if (!core.session && core.connection.status === "offline") return false;
    const { incarnation } = core.meta;
    const { amended } = v.r;
    try {
      const m = await asker.ask({ history: { conversation: fromHex(v.r.id), from, to, backward, limit: pageMax } }, true);
      if (!m.page || !core.holds(v) || core.meta.incarnation !== incarnation) return false;
      core.inbox.takePage(v, m.page, amended);
      return ranges.size(ranges.missing(v.r.held, from, to)) < to - from + 1;
    } catch (e) {
      if (e instanceof ParleyError && e.code === "network") return false;
      throw e;
    }
  }

  return {
    history,

    async messages(id: string, from: number, to: number): Promise<Held> {
      const v = lookup.get(id);
      to = Math.min(to, v.r.last);
      return heldItems(v, Math.max(from, 1, to - messagesMax + 1), to);
    },

    /** Reads the pinned messages as history, so that the device holds them offline and hears of their changes. */
    async pinnedMessages(id: string): Promise<Message[]> {
      if (!core.conversations.has(id)) await lookup.load(id);
      const { pinnedMessages = [] } = conversationData(lookup.get(id), core.meta.user);
      const pages = await Promise.all(pinnedMessages.map((seq) => history(id, { after: seq - 1, limit: 1 })));
      return pages.flatMap(({ items: [m] }) => (m?.type === "message" && !m.deleted && !m.unreadable ? m : []));
    },

    /** Takes one step of a search, whose code is loaded on demand. */
    async search(step: keyof Steps, filter: Filter, argument: unknown): Promise<unknown> {
      if (filter.conversation && !core.conversations.has(filter.conversation)) await lookup.load(filter.conversation);
      const host: Host = { core, ask: (q) => asker.ask(q, false), fill: (v, span) => fill(v, span, true) };
      return (await import("./search.js")).steps[step](host, filter, argument as never);
    },

    findMention: async (id: string, q: MentionQuery): Promise<MentionResult> => (await import("./find.js")).findMention(core, asker, id, q),
    searchMembers: async (query: string): Promise<FoundMember[]> => (await import("./find.js")).searchMembers(asker, query),

    previews(ids: readonly string[]): void {
      core.pulls.previews(ids);
      for (const id of ids) core.pulls.hurry(id);
    },
  };
}

interface Stretch {
  readonly from: number;
  readonly to: number;
  readonly anchor: number;
}

/** Returns the sequences that a query selects, and the one at which reading starts. */
function stretch(q: HistoryQuery, last: number): Stretch {
  const limit = Math.min(Math.max(Math.floor(q.limit ?? 50), 1), historyMax);
  if (q.after !== undefined) {
    const from = Math.max(q.after, 0) + 1;
    return { from, to: Math.min(last, from + limit - 1), anchor: from };
  }
  if (q.around !== undefined) {
    const anchor = Math.min(Math.max(q.around, 1), last);
    const from = Math.max(Math.min(anchor - (limit >> 1), last - limit + 1), 1);
    return { from, to: Math.min(last, from + limit - 1), anchor };
  }
  const to = Math.min(last, (q.before ?? Infinity) - 1);
  return { from: Math.max(to - limit + 1, 1), to, anchor: to };
}
