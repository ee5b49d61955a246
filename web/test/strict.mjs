// Marks the failures that report a lost, duplicated or reordered message, or a read by the wrong user, as internal/test/strict
// does in Go. The gate gives output with the marker no second try.
import { getTestContext } from "node:test";

export const marker = "STRICT CHECK: ";

/** Makes the running test strict. */
export function strictTest() {
  const t = getTestContext();
  t.after(() => {
    if (!t.passed) console.log(marker + t.name);
  });
}

/**
 * Runs one check, and marks its error.
 *
 * @template T
 * @param {() => T | Promise<T>} check
 * @returns {Promise<T>}
 */
export async function strictly(check) {
  try {
    return await check();
  } catch (cause) {
    throw new Error(marker + cause.message, { cause });
  }
}
