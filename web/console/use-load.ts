import { useEffect, useState } from "preact/hooks";
import { ApiError, useApi } from "./api.ts";

export interface Loaded<T> {
  /** The last response. It stays while a reload runs, and after one fails. */
  data?: T;
  error?: Error;
  reload: () => void;
}

/** Reports whether the same request can succeed later. */
export const isTransient = (error: Error): boolean =>
  !(error instanceof ApiError) || error.status === 0 || error.status === 429 || error.status >= 500;

/** Gets a path of the admin API, and again every `interval` milliseconds while the page is visible. */
export function useLoad<T>(target: string, interval?: number): Loaded<T> {
  const api = useApi();
  const [state, setState] = useState<{ target: string; data?: T; error?: Error }>({ target });
  const [round, setRound] = useState(0);
  useEffect(() => {
    let stopped = false;
    let timer: number | undefined;
    const later = () => {
      if (interval) timer = setTimeout(() => (document.hidden ? later() : load()), interval);
    };
    const load = (): void =>
      void api.get<T>(target).then(
        (data) => {
          if (stopped) return;
          setState({ target, data });
          later();
        },
        (error: Error) => {
          if (stopped) return;
          setState((old) => ({ target, data: old.target === target && isTransient(error) ? old.data : undefined, error }));
          if (isTransient(error)) later();
        },
      );
    load();
    return () => {
      stopped = true;
      clearTimeout(timer);
    };
  }, [api, target, interval, round]);
  return { ...(state.target === target && state), reload: () => setRound((n) => n + 1) };
}
