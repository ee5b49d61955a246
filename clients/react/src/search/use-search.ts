import { useEffect, useRef, useState } from "react";
import type { Failure, SearchHit, SearchOptions, SearchResult } from "@parleychat/client";
import { followFound } from "../base/follow-found.ts";
import { useProvided } from "../state/live.ts";
import { useConversationId } from "../state/use-conversation-id.ts";

const debounce = 250; // milliseconds
const pageSize = 30;

/** The options of `useSearch`. */
export interface UseSearchOptions extends Pick<SearchOptions, "sender" | "kinds" | "since" | "until"> {
  /** Searches only this conversation. */
  readonly conversation?: string | undefined;
  /** Searches only what this device holds, and sends nothing to the server. */
  readonly deviceOnly?: boolean;
  /** Also searches messages that the server has archived, which is slower. */
  readonly archive?: boolean;
}

/** The result of `useSearch`. */
export interface SearchState {
  readonly hits: readonly SearchHit[];
  readonly loading: boolean;
  /** What was not searched. It is set once a page has arrived. */
  readonly skipped?: SearchResult["skipped"];
  readonly error?: Failure;
  /** Fetches the next page, or the one that failed. It is set if there is one. */
  readonly loadMore?: () => void;
}

const idle: SearchState = { hits: [], loading: false };

/**
 * Searches messages once the user pauses typing, and adds hits as they are found, newest first.
 * It drops the hits that are later edited, deleted or expired.
 */
export function useSearch(text: string, options: UseSearchOptions = {}): SearchState {
  const { conversation: reference, deviceOnly, archive, sender, kinds, since, until } = options;
  const filters = { deviceOnly, archive, sender, kinds, since, until };
  const client = useProvided("connection")?.client;
  const { id, pending } = useConversationId(reference);
  const conversation = id || reference;
  const unresolved = !id && !!reference?.startsWith("external:");
  const query = text.trim();
  const [search, setSearch] = useState(idle);
  const online = client?.connection.status === "online";

  useEffect(() => {
    const asked = query !== "" || !!kinds?.length;
    setSearch({ ...idle, loading: asked && (pending || !unresolved) });
    if (!asked || !client || unresolved) return;
    const stop = new AbortController();
    async function load(cursor?: SearchResult["cursor"], limit = pageSize): Promise<void> {
      setSearch(({ hits }) => ({ hits, loading: true }));
      try {
        const page = await client!.search(query, {
          ...filters,
          limit,
          eager: true,
          signal: stop.signal,
          ...(conversation && { conversation }),
          ...(cursor && { cursor }),
        });
        if (stop.signal.aborted) return;
        const loading = !!page.cursor && page.hits.length < limit;
        const more = page.cursor && !loading && { loadMore: () => void load(page.cursor) };
        setSearch(({ hits }) => ({ hits: [...hits, ...page.hits], skipped: page.skipped, loading, ...more }));
        if (loading) await load(page.cursor, limit - page.hits.length);
      } catch (e) {
        if (!stop.signal.aborted)
          setSearch(({ hits }) => ({ hits, loading: false, error: e as Failure, loadMore: () => void load(cursor) }));
      }
    }
    const timer = setTimeout(() => void load(), debounce);
    return () => {
      stop.abort();
      clearTimeout(timer);
    };
  }, [client, query, conversation, pending, JSON.stringify(filters), online]);

  const shown = useRef(search.hits);
  shown.current = search.hits;
  useEffect(() => {
    if (!client) return;
    const messages = () => shown.current.map((hit) => hit.message);
    return followFound(client, messages, (id, items) => {
      const outdated = ({ conversation, message: m }: SearchHit) =>
        conversation === id &&
        items.some((i) =>
          i.type === "message"
            ? i.seq === m.seq && (i.deleted || i.from !== m.from || i.editedAt?.getTime() !== m.editedAt?.getTime())
            : i.from <= m.seq && m.seq <= i.to,
        );
      setSearch((s) => (s.hits.some(outdated) ? { ...s, hits: s.hits.filter((hit) => !outdated(hit)) } : s));
    });
  }, [client]);

  return search;
}
