import { t } from "../base/i18n.ts";
import { useFeatures } from "../state/features.ts";

/** What the list's pane shows. */
export type ListView = "all" | "unread" | "threads";

/** ListFilters chooses between all chats, the unread ones, and the user's threads. */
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
      {offers("threads") && choice("threads", t("Threads"))}
    </div>
  );
}
