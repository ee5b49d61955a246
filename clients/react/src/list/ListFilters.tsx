import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { isUnread } from "../base/waiting.ts";
import { useFeatures } from "../state/features.ts";

/** What the list's pane shows. */
export type ListView = "all" | "unread" | "mentions" | "threads";

/** Reports whether a view's filter keeps a conversation. */
export const inView = (view: ListView, c: Conversation): boolean =>
  view === "mentions" ? c.mentions > 0 : view !== "unread" || isUnread(c);

/** ListFilters chooses between all chats, the unread ones, those with unread mentions, and the user's threads. */
export function ListFilters({ view, setView }: { view: ListView; setView: (view: ListView) => void }) {
  const offers = useFeatures();
  const choice = (name: ListView, text: string) => (
    <button aria-pressed={view === name} onClick={() => setView(name)}>
      {text}
    </button>
  );
  return (
    <div className="search-scope list-filters" role="group" aria-label={t("Filter")}>
      {choice("all", t("All"))}
      {choice("unread", t("Unread"))}
      {choice("mentions", t("Mentions"))}
      {offers("threads") && choice("threads", t("Threads"))}
    </div>
  );
}
