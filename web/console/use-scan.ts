import { useEffect, useState } from "preact/hooks";
import { useApi } from "./api.ts";
import type { Loaded } from "./use-load.ts";

/** How many empty pages are read before the moderator is asked whether to go on. */
const emptyPagesMax = 10;

export interface Scan<T> extends Loaded<T[]> {
  /** Reads further pages. It is absent after the last one. */
  more?: () => void;
  busy: boolean;
}

/** Gets the pages of a list in which a page can be empty before the end. `target` has a query, and must not change. */
export function useScan<T extends { cursor?: string }>(target: string, isEmpty: (page: T) => boolean): Scan<T> {
  const api = useApi();
  const [state, setState] = useState<{ data?: T[]; error?: Error; busy: boolean }>({ busy: true });

  async function read() {
    const pages = [...(state.data ?? [])];
    for (let i = 0; i < emptyPagesMax; i++) {
      const cursor = pages.at(-1)?.cursor;
      const page = await api.get<T>(cursor ? `${target}&cursor=${encodeURIComponent(cursor)}` : target);
      pages.push(page);
      if (!page.cursor || !isEmpty(page)) break;
    }
    return pages;
  }
  function more() {
    setState({ data: state.data, busy: true });
    read().then(
      (data) => setState({ data, busy: false }),
      (error: Error) => setState({ data: state.data, error, busy: false }),
    );
  }
  useEffect(more, []);
  return { ...state, reload: more, more: state.data?.at(-1)?.cursor ? more : undefined };
}
