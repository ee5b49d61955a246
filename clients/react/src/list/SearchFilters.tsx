import type { ConversationId, Kind, SearchHit } from "@parleychat/client";
import { language, t } from "../base/i18n.ts";
import type { UseSearchOptions } from "../search/use-search.ts";
import type { Person } from "../state/live.ts";
import { Icon } from "../ui/Icon.tsx";
import { FilterChip } from "./FilterChip.tsx";
import { FilterChoice } from "./FilterChoice.tsx";
import { SenderFilter } from "./SenderFilter.tsx";

/** What the user has chosen. The days are values of date inputs, and both are included. */
export interface Filters {
  readonly sender?: Person | undefined;
  readonly kind?: Kind | undefined;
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

/** Returns the periods that end today, each with its first day. */
function periods(): [first: string, title: string][] {
  const daysAgo = (days: number) => {
    const now = new Date();
    return new Date(Date.UTC(now.getFullYear(), now.getMonth(), now.getDate() - days)).toISOString().slice(0, 10);
  };
  return [
    [daysAgo(0), t("Today")],
    [daysAgo(6), t("Last 7 days")],
    [daysAgo(29), t("Last 30 days")],
  ];
}

function periodText({ first, last }: Filters): string | undefined {
  const [from, to] = [midnight(first), midnight(last)];
  const year = [from, to].some((day) => day && day.getFullYear() !== new Date().getFullYear()) ? "numeric" : undefined;
  const format = new Intl.DateTimeFormat(language().locale, { day: "numeric", month: "short", year });
  if (from && to) return from <= to ? format.formatRange(from, to) : `${format.format(from)} – ${format.format(to)}`;
  if (from) return periods().find(([day]) => day === first)?.[1] ?? t("Since {date}", { date: format.format(from) });
  return to && t("Until {date}", { date: format.format(to) });
}

interface Props {
  filters: Filters;
  set: (filters: Filters) => void;
  conversation: ConversationId | undefined;
  hits: readonly SearchHit[];
  deviceOnly: boolean;
}

/** SearchFilters narrows a message search by sender, date and kind. */
export function SearchFilters({ filters, set, conversation, hits, deviceOnly }: Props) {
  const { sender, kind, first = "", last = "" } = filters;
  const choice = (title: string, chosen: boolean, change: Filters, close: () => void) => (
    <FilterChoice
      key={title}
      chosen={chosen}
      choose={() => {
        set({ ...filters, ...change });
        close();
      }}
    >
      <span>{title}</span>
    </FilterChoice>
  );
  const day = (name: "first" | "last", label: string) => (
    <label>
      <span>{label}</span>
      <input
        className="input"
        type="date"
        max="9999-12-31"
        value={filters[name] ?? ""}
        onChange={(e) => set({ ...filters, [name]: e.currentTarget.value })}
      />
    </label>
  );
  return (
    <div className="search-filters" role="group" aria-label={t("Filter messages")}>
      <FilterChip label={t("Sent by")} value={sender?.name}>
        {(close) => (
          <SenderFilter
            sender={sender}
            choose={(chosen) => {
              set({ ...filters, sender: chosen });
              close();
            }}
            {...{ conversation, hits, deviceOnly }}
          />
        )}
      </FilterChip>
      <FilterChip label={t("Date")} value={periodText(filters)}>
        {(close) => (
          <>
            {[["", t("Any time")] as const, ...periods()].map(([from, title]) =>
              choice(title, first === from && !last, { first: from, last: "" }, close),
            )}
            <hr />
            {day("first", t("From date"))}
            {day("last", t("To date"))}
          </>
        )}
      </FilterChip>
      <FilterChip label={t("Kind")} value={kindTitles().find(([name]) => name === kind)?.[1]}>
        {(close) =>
          [[undefined, t("Any kind")] as const, ...kindTitles()].map(([name, title]) => choice(title, name === kind, { kind: name }, close))
        }
      </FilterChip>
      {(sender || kind || first || last) && (
        <button
          className="icon-button"
          aria-label={t("Remove filters")}
          title={t("Remove filters")}
          onClick={(e) => {
            e.currentTarget.parentElement!.querySelector("button")!.focus(); // this button goes
            set({});
          }}
        >
          <Icon name="close" />
        </button>
      )}
    </div>
  );
}
