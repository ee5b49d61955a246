// The short form: the test files in one process and one Chromium, each with its own server.
// Loading Playwright and starting a browser once per file would take a third of the CPU time.
import { readdirSync } from "node:fs";
import { after, before, describe } from "node:test";
import { shareBrowser } from "./browser.mjs";
import { load } from "./suite.mjs";

// These run only in the long form. scroll.test.mjs measures movement per frame, which depends on the machine's speed.
const longFiles = ["busy-group.test.mjs", "many-chats.test.mjs", "rooms.test.mjs", "scroll.test.mjs"];

const suites = new Map();
for (const file of readdirSync(new URL(".", import.meta.url)).filter((f) => f.endsWith(".test.mjs") && !longFiles.includes(f))) {
  suites.set(file, await load(new URL(file, import.meta.url)));
}

describe("messenger", { concurrency: 2 }, () => {
  let browser;
  before(async () => {
    browser = await shareBrowser();
  });
  after(() => browser?.close());
  for (const [file, register] of suites) describe(file, { concurrency: 1 }, register);
});
