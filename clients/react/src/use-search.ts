import { useEffect, useState } from "react";
import type { Client, ConversationId, Failure, SearchHit, SearchResult } from "@parleychat/client";

const debounce = 250; // milliseconds
const pageSize = 30;

interface Options {
  readonly conversation: ConversationId | undefined;
  readonly deviceOnly: boolean;
  readonly archive: boolean;
}

interface Search {
  readonly hits: readonly SearchHit[];
  readonly busy: boolean;
  readonly skipped?: SearchResult["skipped"];
  readonly error?: Failure;
  /** Fetches the next page, or the one that failed. */
  readonly more?: () => void;
}

const idle: Search = { hits: [], busy: false };

/** useSearch searches once the user pauses typing. It drops the hits that are later edited, deleted or expired. */
export function useSearch(client: Client, query: string, { conversation, deviceOnly, archive }: Options): Search {
  const [search, setSearch] = useState(idle);
  const online = client.connection.status === "online";

  useEffect(() => {
    setSearch({ ...idle, busy: query !== "" });
    if (!query) return;
    const stop = new AbortController();
    async function load(cursor?: SearchResult["cursor"]): Promise<void> {
      setSearch(({ hits }) => ({ hits, busy: true }));
      try {
        const page = await client.search(query, {
          deviceOnly, archive, limit: pageSize, signal: stop.signal, ...conversation && { conversation }, ...cursor && { cursor },
        });
        const more = page.cursor && { more: () => void load(page.cursor) };
        if (!stop.signal.aborted) setSearch(({ hits }) => ({ hits: [...hits, ...page.hits], skipped: page.skipped, busy: false, ...more }));
      } catch (e) {
        if (!stop.signal.aborted) setSearch(({ hits }) => ({ hits, busy: false, error: e as Failure, more: () => void load(cursor) }));
      }
    }
    const timer = setTimeout(() => void load(), debounce);
    return () => { stop.abort(); clearTimeout(timer); };
  }, [client, query, conversation, deviceOnly, archive, online]);

  useEffect(() => client.on("amended", ({ id, items }) => {
    const outdated = ({ conversation, message: m }: SearchHit) => conversation === id && items.some((i) => (i.type === "message"
      ? i.seq === m.seq && (i.deleted || i.editedAt?.getTime() !== m.editedAt?.getTime())
      : i.from <= m.seq && m.seq <= i.to));
    setSearch((s) => (s.hits.some(outdated) ? { ...s, hits: s.hits.filter((hit) => !outdated(hit)) } : s));
  }), [client]);

  return search;
}
