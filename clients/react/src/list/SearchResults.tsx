import { useMemo, useState, type ReactNode } from "react";
import { matchRanges, type ConversationId, type SearchHit, type SearchResult } from "@parleychat/client";
import { plainText } from "@parleychat/client/text";
import { Avatar } from "../ui/Avatar.tsx";
import { listTime, sentAt } from "../base/format.ts";
import { rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { kept } from "../base/kept.ts";
import { useLive, type Live } from "../state/live.ts";
import { WithLock } from "../ui/Lock.tsx";
import { explain } from "../ui/Toasts.tsx";
import { useSearch } from "../search/use-search.ts";
import { directionOf, withNamesMarked } from "../text/direction.ts";
import { mentionedIn } from "../text/everyone.ts";
import { kindTitle } from "../text/summary.ts";
import { Part } from "../ui/parts.tsx";
import { PersonHit, useFoundPeople } from "./PersonHit.tsx";
import { optionsOf, SearchFilters, type Filters } from "./SearchFilters.tsx";
import type { UseConversationsOptions } from "./use-conversations.ts";

/** How much of a text is shown before its first match, and in all, in UTF-16 code units. */
const [lead, shownMax] = [24, 240];
const deviceOnlyKey = "search.device-only";

interface Props {
  query: string;
  conversation: ConversationId | undefined;
  filter: UseConversationsOptions["filter"];
  /** Whether matching chats are listed above. */
  foundChats: boolean;
  go: (id: ConversationId) => void;
  jump: (hit: SearchHit) => void;
  close: () => void;
}

/** SearchResults lists the people and messages that match a query, in all conversations or in one. */
export function SearchResults({ query, conversation, filter, foundChats, go, jump }: Props) {
  const live = useLive("people", "list", "connection");
  const [deviceOnly, setDeviceOnly] = useState(kept.get(deviceOnlyKey) === "1");
  const [archive, setArchive] = useState(false);
  const [filters, setFilters] = useState<Filters>({});
  const narrowed = optionsOf(filters, !query.trim());
  const filtered = Object.values(narrowed).some(Boolean);
  const { hits: all, skipped, loading: busy, error, loadMore: more } = useSearch(query, { ...narrowed, conversation, deviceOnly, archive });
  const hits = all.filter((hit) => {
    const c = live.client.conversation(hit.conversation);
    return c && !c.left && (!filter || !!conversation || filter(c));
  });
  const people = useFoundPeople(conversation ? "" : query, filter, deviceOnly);
  // "Nothing matches" would be false while some groups have not been searched.
  const foundOthers = foundChats || people.found.length > 0 || people.loading || !!people.more;
  // A chat or person can have a name, such as an emoji, that is not a valid query for messages.
  const showError = error && !(foundOthers && error.code === "bad_request");
  const keepOnDevice = (on: boolean) => {
    kept.set(deviceOnlyKey, on ? "1" : "");
    setDeviceOnly(on);
  };
  return (
    <>
      {(people.found.length > 0 || people.more) && (
        <>
          <h2>{t("People")}</h2>
          <ul>
            {people.found.map((found) => (
              <PersonHit key={found.person.user} {...found} go={go} />
            ))}
          </ul>
          {people.more && (
            <button className="button plain small" onClick={people.more}>
              {t("Search for more people")}
            </button>
          )}
        </>
      )}
      <SearchFilters filters={filters} set={setFilters} conversation={conversation} hits={hits} deviceOnly={deviceOnly} />
      {hits.length > 0 && <h2>{t("Messages")}</h2>}
      <ul aria-busy={busy}>
        {hits.map((hit) => (
          <Hit key={`${hit.conversation} ${hit.message.seq}`} found={hit} query={query} live={live} jump={jump} />
        ))}
      </ul>
      <div className="empty" role="status">
        {(busy || people.loading) && <span className="spinner" role="img" aria-label={t("Searching")} />}
        {showError && <p className="error-text">{explain(error, refusals())}</p>}
        {skipped && !busy && !more && hits.length === 0 && (filtered || !foundOthers) && (
          <Part part="Empty" kind="results">
            <Icon name="search" />
            <h2>{t("No results")}</h2>
            <p>{filtered ? t("No messages match these filters.") : rich("Nothing matches “{query}”.", { query: <bdi>{query}</bdi> })}</p>
          </Part>
        )}
        {skipped && !deviceOnly && gaps(skipped).map((text) => <p key={text}>{text}</p>)}
        {more && !busy && (!error || showError) && (
          <button className="button plain" onClick={more}>
            {error ? t("Try again") : t("Show more")}
          </button>
        )}
        {skipped?.archive && !busy && !more && (
          <button className="button plain" onClick={() => setArchive(true)}>
            {t("Search older messages")}
          </button>
        )}
      </div>
      <label className="device-only">
        <input type="checkbox" checked={deviceOnly} onChange={() => keepOnDevice(!deviceOnly)} />
        {t("Search only on this device")}
      </label>
    </>
  );
}

const refusals = () => ({
  bad_request: t("Enter a shorter search, with at least one letter or number."),
  too_large: t("Enter a shorter search."),
});

/** gaps says what was not searched. */
function gaps({ offline, unavailable, encrypted }: SearchResult["skipped"]): string[] {
  return [
    offline ? t("You are offline, so only the messages on this device were searched.") : "",
    unavailable ? t("Some conversations couldn’t be searched. Try again later.") : "",
    encrypted.length > 0 ? t("Encrypted messages that this device doesn’t have were not searched.") : "",
  ].filter(Boolean);
}

function Hit({ found, query, live, jump }: { found: SearchHit; query: string; live: Live; jump: Props["jump"] }) {
  const hit = useMemo(() => withoutMarkers(found, query), [found, query]);
  const c = live.client.conversation(hit.conversation);
  if (!c) return null;
  const face = live.face(c);
  const direction = directionOf(found.text, () => mentionedIn(found.message, live));
  return (
    <li>
      <button className="hit" onClick={() => jump(hit)}>
        <Part part="SearchResult" hit={hit} conversation={c} title={face.name}>
          <Avatar {...face} size="medium" />
          <span className="text">
            <span className="line">
              <WithLock conversation={c}>
                <bdi className="name one-line">{face.name}</bdi>
              </WithLock>
              <time>{listTime(sentAt(hit.message))}</time>
            </span>
            <span className="excerpt">
              {(c.kind !== "direct" || hit.message.own) && (
                <>
                  <bdi>{live.name(hit.message.from)}</bdi>:{" "}
                </>
              )}
              <bdi dir={direction}>{hit.text ? excerpt(hit, (part) => withNamesMarked(part, direction)) : kindTitle(hit.message.kind)}</bdi>
            </span>
          </span>
        </Part>
      </button>
    </li>
  );
}

/** A hit has a person's text as it was written. This returns it as it is shown, unless the query needs the markers. */
function withoutMarkers(hit: SearchHit, query: string): SearchHit {
  const written = hit.message.text ?? hit.message.caption;
  if (hit.message.markdown || !written || !hit.text.startsWith(written)) return hit;
  const text = plainText(written) + hit.text.slice(written.length);
  const ranges = text === hit.text ? [] : matchRanges(query, text);
  return ranges.length > 0 || !query.trim() ? { ...hit, text, ranges } : hit;
}

/** excerpt is the text from shortly before the first match, with the matches marked. */
function excerpt({ text, ranges }: SearchHit, marked: (part: string) => string) {
  const boundary = (i: number) => (/[\udc00-\udfff]/.test(text.charAt(i)) ? i + 1 : i);
  let at = boundary(Math.max(0, (ranges[0]?.[0] ?? 0) - lead));
  const end = boundary(at + shownMax);
  const parts: ReactNode[] = [at > 0 && "…"];
  for (const [from, to] of ranges) {
    if (from < at || from >= end) continue;
    parts.push(marked(text.slice(at, from)), <mark key={from}>{text.slice(from, to)}</mark>);
    at = to;
  }
  return (
    <>
      {parts}
      {marked(text.slice(at, end))}
    </>
  );
}
