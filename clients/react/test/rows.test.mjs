import assert from "node:assert/strict";
import { createRequire } from "node:module";
import { test } from "node:test";

const { buildSync } = createRequire(new URL("../../js/package.json", import.meta.url))("esbuild");
const entryPoints = [`${import.meta.dirname}/../src/messages/rows.ts`];
const [{ text }] = buildSync({ entryPoints, bundle: true, format: "esm", write: false }).outputFiles;
const { rowsOf } = await import(`data:text/javascript,${encodeURIComponent(text)}`);

test("hidden messages get a line only before the user's own arrival", () => {
  const hasLine = (from, type, users) => {
    const arrival = { type: "message", kind: "system", seq: 3, at: new Date(), from, own: from === "cat", event: { type, users } };
    return rowsOf([{ type: "withheld", from: 1, to: 2 }, arrival], [], undefined, [], "cat").some((row) => row.type === "withheld");
  };
  assert.deepEqual([hasLine("ann", "added", ["cat"]), hasLine("cat", "joined", [])], [true, true]);
  assert.deepEqual(
    [hasLine("ann", "added", ["dan"]), hasLine("cat", "added", ["dan"]), hasLine("dan", "joined", [])],
    [false, false, false],
  );
});
