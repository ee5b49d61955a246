// Runs the test files that are named, or all, in one process and one Chromium. Each file has its own server.
// Loading Playwright and starting a browser once per file would take a third of the CPU time.
//
//   node web/test/run.mjs [--beyond-gate] [FILE...]
//
// --beyond-gate leaves out the tests of the short form on which no long test builds.
// PARLEY_ONLY names the files instead, one on each line.
import { readdirSync } from "node:fs";
import { basename } from "node:path";
import { after, before, describe } from "node:test";
import { parseArgs } from "node:util";
import { long, longOnly, shareBrowser } from "./browser.mjs";
import { load } from "./suite.mjs";
import { timeout } from "./wait.mjs";

const all = readdirSync(import.meta.dirname).filter((name) => name.endsWith(".test.mjs"));
// By default, these run only in the long form. scroll.test.mjs measures movement per frame, which depends on the machine's speed.
const longFiles = ["busy-group", "many-chats", "rooms", "scroll"].map((name) => `${name}.test.mjs`);
// In these, no test continues where another has ended, and none differs between the forms.
const independentFiles = ["finding", "moderator", "outbox", "trouble"].map((name) => `${name}.test.mjs`);
const { values: options, positionals } = parseArgs({ allowPositionals: true, options: { "beyond-gate": { type: "boolean" } } });
const byDefault = all.filter((name) => long || !longFiles.includes(name));
const named = (process.env.PARLEY_ONLY?.split("\n") ?? positionals).map((file) => basename(file));

const suites = new Map();
for (const file of named.length > 0 ? named : byDefault) {
  if (!all.includes(file)) throw new Error(`web/test has no test file named ${file}`);
  const whole = !options["beyond-gate"] || !independentFiles.includes(file);
  suites.set(file, await load(new URL(file, import.meta.url), (args) => whole || args.includes(longOnly)));
}

// The time-out of a test would not end a process that a server or a socket keeps alive.
setTimeout(() => {
  console.error("the browser tests have not ended within their time limit");
  process.exit(1);
}, timeout(3_600_000)).unref();

describe("messenger", () => {
  let browser;
  before(async () => {
    browser = await shareBrowser();
  });
  after(() => browser?.close());
  for (const [file, register] of suites) describe(file, register);
});
