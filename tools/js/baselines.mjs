// Finds the baselines of the releases, which internal/test/compat/README.md describes.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const fromRoot = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

const testdata = fromRoot("internal/test/compat/testdata");

/** Returns the path of a baseline in each release since the first that has it. */
export function baselinesOf(name) {
  const releases = readFileSync(join(testdata, "releases"), "utf8").match(/^\S+/gm);
  const all = releases.map((release) => ({ release, path: join(testdata, release, name) }));
  const first = all.findIndex(({ path }) => existsSync(path));
  if (first < 0) throw new Error(`no release has the baseline ${name}`);
  return all.slice(first);
}

export const linesOf = (path) => readFileSync(path, "utf8").split(/\r?\n/).filter(Boolean);

/** Prints the breaks, if there are any, and makes the process fail. */
export function report(title, breaks) {
  if (breaks.length === 0) return;
  console.error(`incompatible with ${title}:\n${breaks.join("\n")}`);
  process.exitCode = 1;
}
