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

test("a few of the user's own messages need no read mark", () => {
  function needsMark(senders, more) {
    const conversation = { read: 5, last: 5 + senders.length, unread: senders.includes("bob") ? 1 : 0, ...more };
    const timeline = new Timeline({ conversation: () => conversation }, "id", () => {});
    timeline.items = senders.map((from, i) => ({ type: "message", seq: 6 + i, own: from === "ann" }));
    return timeline.unreadUpTo(conversation.last);
  }
  assert.equal(needsMark(["ann", "ann"]), false);
  assert.equal(needsMark(["bob", "ann"]), true);
  assert.equal(needsMark(["ann"], { markedUnread: true }), true);
  assert.equal(needsMark(Array(11).fill("ann")), true);
});
