// Finds the baselines of the latest release, which internal/test/compat/README.md describes.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";

export const fromRoot = (path) => fileURLToPath(new URL(`../../${path}`, import.meta.url));

const testdata = fromRoot("internal/test/compat/testdata");

/** The version number of the latest release. */
export const release = readFileSync(join(testdata, "releases"), "utf8").match(/^\S+/gm).at(-1);

export const baselineOf = (name) => join(testdata, release, name);

export const linesOf = (path) => readFileSync(path, "utf8").split(/\r?\n/).filter(Boolean);

/** Prints the breaks, if there are any, and makes the process fail. */
export function report(title, breaks) {
  if (breaks.length === 0) return;
  console.error(`incompatible with ${title}:\n${breaks.join("\n")}`);
  process.exitCode = 1;
}
