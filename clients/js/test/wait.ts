// The time-outs of these tests, and their one polling loop. In a test with a fake clock, both count simulated time.
import assert from "node:assert/strict";
import { isDeepStrictEqual } from "node:util";
import { strictly } from "../../../web/test/strict.mjs";
import { timerNow } from "./fake-clock.js";

const factor = Number(process.env.PARLEY_TIMEOUT_FACTOR || 1);
if (!(factor > 0 && factor <= 1000)) {
  throw new Error(`PARLEY_TIMEOUT_FACTOR is "${process.env.PARLEY_TIMEOUT_FACTOR}"; it must be a number above 0 and at most 1000`);
}

/** Multiplies a time-out by PARLEY_TIMEOUT_FACTOR. */
export const timeout = (ms: number): number => ms * factor;

/** How long a test waits for something that must happen. A client can pause for 30 seconds before it tries again. */
export const late = timeout(120_000);

type Look<T> = () => T | false | undefined | Promise<T | false | undefined>;

/**
 * Returns the first truthy result of `look`, or undefined after the time-out. The pause between calls grows from 2 to 20 ms.
 * It is longer after a slow call, so that the calls do not take the CPU from what they wait for.
 */
async function poll<T>(look: Look<T>, ms: number): Promise<T | undefined> {
  const end = timerNow() + ms;
  for (let tries = 0; ; tries++) {
    // The time is read first, so that a call follows every stall of the process.
    const called = timerNow();
    const result = await look();
    if (result) return result;
    if (called > end) return undefined;
    const pause = Math.min(2 + tries / 2, 20) + Math.min(50 * (timerNow() - called), 10 * tries, 200);
    await new Promise((resolve) => setTimeout(resolve, pause));
  }
}

/** Waits for a truthy result, and returns it. */
export async function until<T>(what: string, look: Look<T>, ms = late): Promise<T> {
  return (await poll(look, ms)) ?? assert.fail(`${what}: not within ${ms} ms`);
}

/** Waits until a value is as expected. Until the time-out, `get` may also throw. */
export async function eventually<T>(get: () => Promise<T> | T, want: T, what?: string): Promise<void> {
  async function matches(): Promise<boolean> {
    try {
      return isDeepStrictEqual(await get(), want); // a failed assertion would format a diff each time
    } catch {
      return false; // the last attempt reports it
    }
  }
  if (!(await poll(matches, late))) assert.deepEqual(await get(), want, what);
}

/** Waits until a device shows messages that were acknowledged. A time-out counts as a loss. */
export function readable<T>(get: () => Promise<T> | T, want: T, what?: string): Promise<void> {
  return strictly(() => eventually(get, want, what));
}
