// When a transfer has stopped, and how often it is continued.
import { backoff, now, pause } from "./core/clock.js";
import { ParleyError } from "./errors.js";

/** How long a new request may make no progress. The limit grows by the time that it has run, up to `stallMax`. */
export const stallMin = 10_000;
export const stallMax = 120_000;
/** 50 kbit/s, in bytes per millisecond. */
const slowRate = 6.25;
/** How often a transfer that has progress to lose is continued without making more. That takes about half a minute. */
export const retriesMax = 5;

/** Reports progress. The next report may take as much longer as `buffered` bytes need on a slow link. */
export type Moved = (buffered?: number) => void;

/** Runs a request, and ends it with a temporary error once it has made no progress for `patience` milliseconds. */
export async function watched<T>(
  what: string,
  patience: number,
  signal: AbortSignal | undefined,
  run: (signal: AbortSignal, moved: Moved) => Promise<T>,
): Promise<T> {
  const request = new AbortController();
  const began = now();
  const abort = () => request.abort();
  let timer: ReturnType<typeof setTimeout> | undefined;
  let over = false; // a refused upload can report progress later
  const moved: Moved = (buffered = 0) => {
    clearTimeout(timer);
    if (!over) timer = setTimeout(abort, patience + Math.min(now() - began, stallMax) + buffered / slowRate);
  };
  if (signal?.aborted) abort();
  signal?.addEventListener("abort", abort);
  try {
    moved();
    return await run(request.signal, moved);
  } catch (e) {
    throw request.signal.aborted && !signal?.aborted ? new ParleyError("network", what + " timed out") : e;
  } finally {
    over = true;
    clearTimeout(timer);
    signal?.removeEventListener("abort", abort);
  }
}

/** The failures of a transfer since it last made progress, and how many of them are followed by another attempt. */
export interface Tries {
  failures: number;
  retries: number;
}

/** Repeats an attempt that fails with `network`. The attempt resets `tries.failures` when it makes progress. */
export async function persevere<T>(tries: Tries, signal: AbortSignal | undefined, attempt: () => Promise<T>): Promise<T> {
  for (;;) {
    try {
      return await attempt();
    } catch (e) {
      if (signal?.aborted || (e as ParleyError).code !== "network" || tries.failures++ >= tries.retries) throw e;
      let wake!: () => void;
      await pause(backoff(tries.failures - 1), (over) => signal?.addEventListener("abort", (wake = over)));
      signal?.removeEventListener("abort", wake);
      if (signal?.aborted) throw e;
    }
  }
}
