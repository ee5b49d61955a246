import { useEffect, useState } from "react";
import type { Failure, SearchHit, SearchResult } from "@parleychat/client";
import { useProvided } from "../state/live.ts";
import { useConversationId } from "../state/use-conversation-id.ts";

const debounce = 250; // milliseconds
const pageSize = 30;

/** The options of `useSearch`. */
export interface UseSearchOptions {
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

/** Searches messages once the user pauses typing. It drops the hits that are later edited, deleted or expired. */
export function useSearch(text: string, { conversation: reference, deviceOnly, archive }: UseSearchOptions = {}): SearchState {
  const client = useProvided("connection")?.client;
  const { id, pending } = useConversationId(reference);
  const conversation = id || reference;
  const unresolved = !id && !!reference?.startsWith("external:");
  const query = text.trim();
  const [search, setSearch] = useState(idle);
  const online = client?.connection.status === "online";

  useEffect(() => {
    setSearch({ ...idle, loading: query !== "" && (pending || !unresolved) });
    if (!query || !client || unresolved) return;
    const stop = new AbortController();
    async function load(cursor?: SearchResult["cursor"]): Promise<void> {
      setSearch(({ hits }) => ({ hits, loading: true }));
      try {
        const page = await client!.search(query, {
          deviceOnly,
          archive,
          limit: pageSize,
          signal: stop.signal,
          ...(conversation && { conversation }),
          ...(cursor && { cursor }),
        });
        const more = page.cursor && { loadMore: () => void load(page.cursor) };
        if (!stop.signal.aborted)
          setSearch(({ hits }) => ({ hits: [...hits, ...page.hits], skipped: page.skipped, loading: false, ...more }));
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
  }, [client, query, conversation, pending, deviceOnly, archive, online]);

  useEffect(
    () =>
      client?.on("amended", ({ id, items }) => {
        const outdated = ({ conversation, message: m }: SearchHit) =>
          conversation === id &&
          items.some((i) =>
            i.type === "message"
              ? i.seq === m.seq && (i.deleted || i.editedAt?.getTime() !== m.editedAt?.getTime())
              : i.from <= m.seq && m.seq <= i.to,
          );
        setSearch((s) => (s.hits.some(outdated) ? { ...s, hits: s.hits.filter((hit) => !outdated(hit)) } : s));
      }),
    [client],
  );

  return search;
}
