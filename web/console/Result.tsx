import type { ComponentChildren } from "preact";
import { isTransient, type Loaded } from "./use-load.ts";

/** Shows a response, or why there is none. A failure affects only this part of the screen. */
export function Result<T>({ of: { data, error, reload }, children }: { of: Loaded<T>; children: (data: T) => ComponentChildren }) {
  return (
    <>
      {error && (
        <p class="notice" role="alert">
          <span>{error.message}</span>
          {isTransient(error) && <button onClick={reload}>Try again</button>}
        </p>
      )}
      {data !== undefined ? children(data) : !error && <p class="soft loading">Loading…</p>}
    </>
  );
}
