import type { Badge, ListQuery } from "../api.js";
import { conversationData, messageView } from "../views.js";
import { fromHex, toHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import type { Asker } from "./ask.js";
import { messageOf, type ConversationData } from "./conversation.js";
import type { Core } from "./core.js";

/** A page of the list, as plain data that can be posted to another tab. */
export interface ListData {
  readonly pinned: readonly ConversationData[];
  readonly conversations: readonly ConversationData[];
  readonly next?: string;
}

type Needs = Pick<Core, "committed" | "conversations" | "gate" | "inbox" | "meta" | "session">;

/** The calls that read the server's list of conversations. */
export function listCalls(core: Needs, asker: Asker) {
  /** Applies the states of a page. Their previews are truncated, so they are shown but not stored.
   * Without a session the encryption layer has not checked them. */
  function listed(states: readonly wire.State[]): ConversationData[] {
    return states.flatMap((w) => {
      const id = toHex(w.conversation);
      const s = core.session;
      if (s) core.inbox.state(s, w);
      const v = core.conversations.get(id);
      if (!v?.stated) return [];
      const data = conversationData(v, core.meta.user, core.meta.readOnly);
      return data.preview || !s || !w.preview ? data : { ...data, preview: messageView(messageOf(id, w.preview), core.meta.user) };
    });
  }

  return {
    async list(q: ListQuery): Promise<ListData> {
      const { after = "", limit, archived } = q;
      const m = await asker.ask({ list: { cursor: fromHex(after), limit, archived } }, true);
      const { pinned = [], states = [], cursor } = m.listPage ?? {};
      if (core.session) await core.gate.previews(core.session, [...pinned, ...states]);
      const data = { pinned: listed(pinned), conversations: listed(states), ...(cursor?.length && { next: toHex(cursor) }) };
      await core.committed();
      return data;
    },

    async badge(): Promise<Badge> {
      const m = await asker.ask({ badge: {} }, true);
      const { unread = 0, conversations = 0, mentions = 0, threads = 0, total = 0 } = m.badge ?? {};
      return { unread, conversations, mentions, ...(threads && { threads }), total };
    },
  };
}
