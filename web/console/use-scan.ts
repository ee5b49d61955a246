import { useEffect, useState } from "preact/hooks";
import { useApi } from "./api.ts";
import type { Loaded } from "./use-load.ts";

export interface Scan<T> extends Loaded<T[]> {
  /** Reads further pages. It is absent after the last one. */
  more?: () => void;
  stop: () => void;
  busy: boolean;
}

/**
 * Gets the pages of a list in which a page can be empty before the end. It shows each page as it arrives, and goes on until
 * it has `step` more items. `target` has a query, and must not change.
 */
export function useScan<T extends { cursor?: string }>(target: string, sizeOf: (page: T) => number, step = 1): Scan<T> {
  const api = useApi();
  const [{ data, error, wanted }, setState] = useState<{ data?: T[]; error?: Error; wanted: number }>({ wanted: step });
  const cursor = data?.at(-1)?.cursor;
  const busy = wanted > 0 && (!data || !!cursor);
  useEffect(() => {
    if (!busy) return;
    let stopped = false;
    api.get<T>(cursor ? `${target}&cursor=${encodeURIComponent(cursor)}` : target).then(
      (page) => stopped || setState((now) => ({ data: [...(data ?? []), page], wanted: now.wanted - sizeOf(page) })),
      (failure: Error) => stopped || setState({ data, error: failure, wanted: 0 }),
    );
    return () => {
      stopped = true;
    };
  }, [busy, data]);
  const want = (count: number) => () => setState((now) => ({ data: now.data, wanted: count }));
  return { data, error, busy, reload: want(step), more: cursor ? want(step) : undefined, stop: want(0) };
}
