// A message in one line, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const { outputFiles } = await build({
  entryPoints: [fileURLToPath(new URL("../src/text/summary.ts", import.meta.url))],
  bundle: true,
  format: "esm",
  write: false,
});
const built = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
const summary = (message) => built.summary(message, { hides: () => false });

test("a streamed reply that ends without text has failed", () => {
  const reply = { type: "message", kind: "text", text: "", media: [] };
  assert.equal(summary({ ...reply, streaming: true }), "Writing…");
  assert.equal(summary(reply), "The reply failed");
  assert.equal(summary({ ...reply, text: "An answer" }), "An answer");
  assert.equal(summary({ ...reply, metadata: { card: 1 } }), "Empty message");
});
