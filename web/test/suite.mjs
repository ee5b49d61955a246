// node:test's hooks and test function. Test files import them from here, so that a file can
// run alone or as one suite among others in a shared process (see run.mjs).
import * as runner from "node:test";

let recorded = null;
const recordable =
  (register) =>
  (...args) =>
    recorded ? recorded.push({ register, args }) : register(...args);

export const before = recordable(runner.before);
export const after = recordable(runner.after);
export const test = recordable(runner.test);

/** load imports a test file and returns a function that registers its hooks, and the tests whose arguments are wanted. */
export async function load(url, wanted) {
  const calls = [];
  recorded = calls;
  await import(url);
  recorded = null;
  const chosen = calls.filter(({ register, args }) => register !== runner.test || wanted(args));
  return () => chosen.forEach(({ register, args }) => register(...args));
}
