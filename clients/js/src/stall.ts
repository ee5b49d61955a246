import { now, pause } from "./core/clock.js";

/** How long a new transfer may make no progress. The limit grows by the time that it has run, since a restart loses that work. */
const stallMin = 10_000;
/** 50 kbit/s, in bytes per millisecond. */
const slowRate = 6.25;
/** How much of what an upload reports as sent may still be in buffers. */
export const bufferedMax = 262_144;
/** Lets the server notice the end of an upload. Until then it refuses the ticket. */
const restartPause = 1_000;

/** Reports progress. The next report may take as much longer as `buffered` bytes need on a slow link. */
export type Moved = (buffered?: number) => void;

/** Runs a transfer, and restarts it if it stalls, as one through a frozen server does. The second attempt has no limit. */
export async function restartStalled<T>(
  signal: AbortSignal | undefined,
  run: (signal: AbortSignal | undefined, moved: Moved) => Promise<T>,
): Promise<T> {
  const [first, began] = [new AbortController(), now()];
  const abort = () => first.abort();
  let timer: ReturnType<typeof setTimeout> | undefined;
  const moved: Moved = (buffered = 0) => {
    clearTimeout(timer);
    timer = setTimeout(abort, stallMin + now() - began + buffered / slowRate);
  };
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  try {
    moved();
    return await run(first.signal, moved);
  } catch (e) {
    if (first.signal.aborted && !signal?.aborted) await pause(restartPause);
    if (!first.signal.aborted || signal?.aborted) throw e;
  } finally {
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }
  return run(signal, () => {});
}
