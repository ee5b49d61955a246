/** Milliseconds that only rise: what the wall clock says does no harm. */
export const now = (): number => performance.now();

/** The longest that a timer can wait; one of more would be over at once. */
export const waitMax = 2 ** 31 - 1;

/** Waits, or until somebody calls what is given to `wake`. */
export function pause(ms: number, wake?: (over: () => void) => void): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(resolve, Math.min(ms, waitMax));
    wake?.(() => {
      clearTimeout(timer);
      resolve();
    });
  });
}

const pauseMin = 1_000;
const pauseMax = 30_000;

/** The pause before the nth attempt: what doubles with each from a second to half a
 * minute, times a random number, so that many do not come back at once. */
export function backoff(attempt: number): number {
  return Math.min(pauseMin * 2 ** attempt, pauseMax) * (0.5 + Math.random() / 2);
}

/** Waits for something, but not for ever: a store may hang. */
export async function atMost(ms: number, what: Promise<unknown> | undefined): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  await Promise.race([what, new Promise((resolve) => (timer = setTimeout(resolve, ms)))]).catch(() => {});
  clearTimeout(timer);
}

/**
 * The server's time, in milliseconds since 1970. While connected it runs on the monotonic clock, so that setting the device's clock
 * changes nothing. Otherwise it follows the device's clock, because the monotonic one can stand still during sleep. It is then only
 * an estimate, by which nothing may be destroyed.
 */
export class ServerClock {
  /** The server's time minus the device's. */
  offset = 0;
  /** The server's time minus the monotonic clock, while connected. */
  steady: number | undefined;

  now(): number {
    return this.steady === undefined ? Date.now() + this.offset : now() + this.steady;
  }

  set(time: number): void {
    this.offset = time - Date.now();
    this.steady = time - now();
  }
}
