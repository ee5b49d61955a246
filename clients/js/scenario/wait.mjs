// Time-outs and polling for the scenarios and the conformance tests, as in internal/test/testenv/wait.go.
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

/** How long a request or a condition may take. Only a failing test reaches it. */
export const patience = timeout(240_000);

/**
 * Returns the first truthy result of `look`, or undefined after `patience`. The pause between calls grows, so that a
 * long wait leaves the CPU to the code under test.
 *
 * @template T
 * @param {() => T | Promise<T>} look
 * @returns {Promise<T | undefined>}
 */
export async function poll(look) {
  const start = performance.now();
  for (;;) {
    const waited = performance.now() - start; // read first, so that a call follows every stall of the process
    const result = await look();
    if (result) return result;
    if (waited > patience) return undefined;
    await sleep(Math.min(20 + waited / 2, 250));
  }
}
