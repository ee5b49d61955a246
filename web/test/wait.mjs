// The time-outs of the messenger's and the React package's tests, and their one polling loop.
import { setTimeout as sleep } from "node:timers/promises";

const factor = Number(process.env.PARLEY_TIMEOUT_FACTOR || 1);
if (!(factor > 0 && factor <= 1000)) {
  throw new Error(`PARLEY_TIMEOUT_FACTOR is "${process.env.PARLEY_TIMEOUT_FACTOR}"; it must be a number above 0 and at most 1000`);
}

/**
 * Multiplies a time-out by PARLEY_TIMEOUT_FACTOR.
 *
 * @param {number} ms
 */
export const timeout = (ms) => ms * factor;

/** How long a test waits for something that must happen. A client can pause for 30 seconds before it connects again. */
export const late = timeout(120_000);

/**
 * Calls `look` until `good` accepts its result, and returns that. After the time-out, it throws with the last result.
 *
 * @template T
 * @param {string} what
 * @param {() => T | Promise<T>} look
 * @param {(result: T) => unknown} good
 * @param {number} [ms]
 * @returns {Promise<T>}
 */
export async function until(what, look, good, ms = late) {
  const end = performance.now() + ms;
  for (;;) {
    // The time is read first, so that a call follows every stall of the process.
    const expired = performance.now() > end;
    const result = await look();
    if (good(result)) return result;
    if (expired) throw new Error(`${what}: ${JSON.stringify(result)?.slice(0, 2000)}`);
    await sleep(50);
  }
}
