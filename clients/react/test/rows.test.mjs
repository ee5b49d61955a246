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

test("a deleted message starts no day, because an imported one has lost its original time", () => {
  const imported = (seq) => ({ type: "message", kind: "text", seq, at: new Date(2027, 0, 5), importedAt: new Date(2023, 10, 14) });
  const deleted = (seq) => ({ ...imported(seq), importedAt: undefined, deleted: true });
  const rows = rowsOf([deleted(1), imported(2), deleted(3), imported(4), deleted(5)], [], undefined, []);
  assert.deepEqual(
    rows.map((row) => (row.type === "day" ? new Date(row.at).getFullYear() : row.key)),
    ["m1", 2023, "m2", "m3", "m4", "m5"],
  );
});
