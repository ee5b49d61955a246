import type { ConversationId, Kind, SearchHit } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import type { UseSearchOptions } from "../search/use-search.ts";
import { useLive, type Person } from "../state/live.ts";
import { SenderFilter } from "./SenderFilter.tsx";

/** What the user has chosen. The days are values of date inputs, and both are included. */
export interface Filters {
  readonly sender?: Person | undefined;
  readonly kind?: Kind | "";
  readonly first?: string;
  readonly last?: string;
}

const kindTitles = (): [Kind, string][] => [
  ["text", t("Text")],
  ["image", t("Photo")],
  ["video", t("Video")],
  ["audio", t("Audio")],
  ["document", t("Document")],
];

/** Returns the local midnight at which a day, or a later one, begins. */
function midnight(day: string | undefined, later = 0): Date | undefined {
  const date = new Date(`${day}T00:00`);
  return day && !Number.isNaN(date.setDate(date.getDate() + later)) ? date : undefined;
}

/** Returns the options of a filtered search. If `alone`, a sender or a day needs no words. */
export function optionsOf({ sender, kind, first, last }: Filters, alone: boolean): UseSearchOptions {
  const everyKind = alone && (sender || first || last) ? kindTitles().map(([name]) => name) : undefined;
  return { sender: sender?.user, kinds: kind ? [kind] : everyKind, since: midnight(first), until: midnight(last, 1) };
}

interface Props {
  /** Undefined while the filters are closed, so that none applies unseen. */
  filters: Filters | undefined;
  set: (filters: Filters | undefined) => void;
  conversation: ConversationId | undefined;
  hits: readonly SearchHit[];
  deviceOnly: boolean;
}

/** SearchFilters narrows a message search by sender, kind and date. */
export function SearchFilters({ filters, set, conversation, hits, deviceOnly }: Props) {
  const { client } = useLive();
  const day = (name: "first" | "last", label: string) => (
    <label className="field">
      <span>{label}</span>
      <input
        className="input"
        type="date"
        max="9999-12-31"
        value={filters?.[name] ?? ""}
        onChange={(e) => set({ ...filters, [name]: e.currentTarget.value })}
      />
    </label>
  );
  return (
    <>
      <div className="search-scope">
        <button aria-expanded={!!filters} onClick={() => set(filters ? undefined : {})}>
          {filters ? t("Remove filters") : t("Filter messages")}
        </button>
      </div>
      {filters && (
        <div className="search-filters" role="group" aria-label={t("Filter messages")}>
          <SenderFilter sender={filters.sender} choose={(sender) => set({ ...filters, sender })} {...{ conversation, hits, deviceOnly }} />
          {day("first", t("From date"))}
          {day("last", t("To date"))}
          {client.supports("sorted_search") && (
            <label className="field wide">
              <span>{t("Kind of message")}</span>
              <select
                className="input"
                value={filters.kind ?? ""}
                onChange={(e) => set({ ...filters, kind: e.currentTarget.value as Kind })}
              >
                <option value="">{t("Any kind")}</option>
                {kindTitles().map(([kind, title]) => (
                  <option key={kind} value={kind}>
                    {title}
                  </option>
                ))}
              </select>
            </label>
          )}
        </div>
      )}
    </>
  );
}
