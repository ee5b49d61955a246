import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { readFileSync } from "node:fs";
import { test } from "node:test";

const { transformSync } = createRequire(new URL("../../js/package.json", import.meta.url))("esbuild");
const { code } = transformSync(readFileSync(new URL("../src/state/timeline.ts", import.meta.url), "utf8"), { loader: "ts" });
const { Timeline } = await import(`data:text/javascript,${encodeURIComponent(code)}`);

test("the timeline stays busy until the latest jump has ended", async () => {
  const ends = [];
  const source = { state: { rows: [] }, subscribe() {}, jumpTo: () => new Promise((resolve) => ends.push(resolve)) };
  const timeline = new Timeline({ timeline: () => source }, "id", () => {});
  await timeline.open();
  const [first, second] = [timeline.newest(), timeline.newest()];
  ends[0]();
  await first;
  assert.equal(timeline.busy, "newer");
  ends[1]();
  await second;
  assert.equal(timeline.busy, null);
});
