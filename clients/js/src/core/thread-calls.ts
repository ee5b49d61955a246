import type { Item, Range } from "../api.js";
import { invalidResponse, ParleyError } from "../errors.js";
import * as ranges from "../ranges.js";
import type { MessageRecord } from "../store.js";
import type { ThreadPage, ThreadSummary } from "../thread-api.js";
import { checkRoot } from "../thread.js";
import { messageView, summaryView } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import type { Asker } from "./ask.js";
import { messageOf, type Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** How many stored messages one call searches for replies, and how many it reads at once. */
const scanMax = 10_000;
const readMax = 500;

/** Asks for the first replies within a range, or for the last. */
export interface ReplyQuery extends Range {
  readonly root: number;
  readonly backward: boolean;
  readonly limit: number;
}

/** Replies, oldest first. With `more`, the range has further ones. With `partial`, some may be missing anywhere. */
export interface Replies<M> {
  readonly replies: readonly M[];
  readonly more: boolean;
  readonly partial: boolean;
}

type Needs = Pick<Core, "conversations" | "gate" | "meta" | "settled" | "shown" | "messages">;

/** The calls that read and follow threads. */
export function threadCalls(core: Needs, asker: Asker) {
  async function fetchReplies(v: Conv, q: ReplyQuery): Promise<Replies<MessageRecord>> {
    const { id } = v.r;
    v.repliesFrom = Math.min(v.repliesFrom, q.from);
    const { threadPage } = await asker.ask({ thread: { conversation: fromHex(id), ...q } }, true);
    if (!threadPage) throw invalidResponse();
    return { replies: threadPage.replies.map((w) => messageOf(id, w)), more: threadPage.more, partial: false };
  }

  async function storedReplies(v: Conv, { root, from, to, backward, limit }: ReplyQuery): Promise<Omit<Replies<MessageRecord>, "partial">> {
    await core.settled();
    let unread = ranges.within(v.r.held, from, to);
    let found: MessageRecord[] = [];
    for (let scanned = 0; unread.length > 0 && found.length <= limit && scanned < scanMax;) {
      let [first, last] = unread.at(backward ? -1 : 0)!;
      if (backward) first = Math.max(first, last - readMax + 1);
      else last = Math.min(last, first + readMax - 1);
      const replies = (await core.messages(v.r.id, first, last, readMax)).filter((m) => m.thread === root && !m.deleted);
      found = backward ? [...replies, ...found] : [...found, ...replies];
      unread = backward ? ranges.within(unread, from, first - 1) : ranges.within(unread, last + 1, to);
      scanned += last - first + 1;
    }
    return { replies: backward ? found.slice(-limit) : found.slice(0, limit), more: found.length > limit };
  }

  return {
    async followThread(id: string, root: number, following: boolean): Promise<void> {
      await asker.inTurn("follow " + id, async () => {
        await asker.ask({ followThread: { conversation: fromHex(id), root, off: !following } }, true);
        await asker.refresh(id, root);
      });
    },

    async threadSummary(id: string, root: number): Promise<ThreadSummary> {
      checkRoot(root);
      const { threadPage } = await asker.ask({ thread: { conversation: fromHex(id), root, limit: 1 } }, true);
      if (!threadPage?.summary) throw invalidResponse();
      return summaryView(threadPage.summary);
    },

    async threads(id: string, after: string): Promise<ThreadPage> {
      if (!/^\d{0,15}$/.test(after)) throw new ParleyError("bad_request", `after must be the next of a page of threads, not ${after}`);
      const { messageList } = await asker.ask({ threads: { conversation: fromHex(id), cursor: Number(after) } }, true);
      const roots = (messageList?.messages ?? []).map((w) => messageView(messageOf(id, w), core.meta.user));
      return { roots, ...(messageList?.cursor && { next: String(messageList.cursor) }) };
    },

    /** Reads replies. Those from the server are not stored, because the device can hold only a few separate ranges. */
    async replies(id: string, q: ReplyQuery): Promise<Replies<Item>> {
      const v = core.conversations.get(id);
      if (!v) throw new ParleyError("unknown", `unknown conversation ${id}`);
      const held = q.to - q.from < scanMax && ranges.missing(v.r.held, q.from, q.to).length === 0;
      // The server is not trusted to list an encrypted thread.
      const local = q.to < q.from || (held && core.gate.pins.has(id)) || (await asker.unreachable());
      const page = local ? { ...(await storedReplies(v, q)), partial: !held } : await fetchReplies(v, q);
      return { ...page, replies: core.shown(page.replies.map((m) => messageView(m, core.meta.user))) };
    },
  };
}
