import type { ClientApi, ConversationId, Draft, HistoryQuery, Item, Message, Page } from "../api.js";
import type { Link } from "../core/calls.js";
import { checkRoot } from "../thread.js";
import { endOf, replaced, skipped, startOf } from "./items.js";
import type { Selection } from "./window.js";

/** The server's limit for a page of replies. */
const pageMax = 200;

/** Chooses a root and its replies. As in the summary, a deleted reply is none. */
export class OneThread implements Selection {
  /** The replies that were read. A copy that an SDK before 0.4.0 has stored does not name its thread. */
  readonly #listed = new Set<number>();

  constructor(
    private readonly client: ClientApi,
    private readonly link: Link,
    private readonly id: ConversationId,
    private readonly root: number,
  ) {
    checkRoot(root);
  }

  choose(items: readonly Item[]): Item[] {
    const isReply = (m: Message) => !m.deleted && (m.thread === this.root || this.#listed.has(m.seq));
    const belongs = (item: Item) => item.type === "message" && (item.seq === this.root || isReply(item));
    return items.map((item) => (belongs(item) ? item : skipped(this.id, startOf(item), endOf(item))));
  }

  showsDraft(draft: Draft): boolean {
    return draft.thread === this.root;
  }

  roots(): number[] {
    return [this.root];
  }

  async read({ before = Infinity, after, around, limit }: HistoryQuery & { readonly limit: number }, to = Infinity): Promise<Page> {
    // This also loads a conversation that no sync has brought yet.
    const root = await this.client.history(this.id, { after: this.root - 1, limit: 1 });
    const last = this.client.conversation(this.id)?.last ?? 0;
    const middle = Math.min(Math.max(after ?? around ?? before - 1, 0), last);
    const each = around === undefined ? limit : Math.ceil(limit / 2);
    const forwards = after !== undefined || around !== undefined;
    const [older, newer] = await Promise.all([
      this.#replies(after === undefined ? 1 : middle + 1, middle, true, each),
      this.#replies(middle + 1, forwards ? Math.min(to, last) : middle, false, each),
    ]);
    const range = { from: older.from, to: newer.to };
    const all = range.from <= range.to ? [skipped(this.id, range.from, range.to)] : [];
    const items = replaced(all, this.choose([...root.items, ...older.replies, ...newer.replies]));
    return { ...range, items, before: range.from > 1, after: range.to < last, partial: root.partial || older.partial || newer.partial };
  }

  /** Reads replies from one end of a range, and returns them with the part of the range that has no others. */
  async #replies(from: number, to: number, backward: boolean, limit: number) {
    const query = { root: this.root, from: Math.max(from, this.root + 1), to, backward, limit: Math.min(limit, pageMax) };
    const { replies, more, partial } = await this.link.call("replies", this.id, query);
    for (const m of replies) if (m.type === "message" && m.thread === this.root) this.#listed.add(m.seq);
    const edge = more ? replies.at(backward ? 0 : -1) : undefined;
    return { replies, partial, from: edge && backward ? startOf(edge) : from, to: edge && !backward ? endOf(edge) : to };
  }
}
