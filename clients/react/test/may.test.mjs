// What the components offer, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const { outputFiles } = await build({
  entryPoints: [fileURLToPath(new URL("../src/base/may.ts", import.meta.url))],
  bundle: true,
  format: "esm",
  write: false,
});
const { may } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);

test("an admin can close another's poll during a hold, which takes delete_any away", () => {
  const held = { kind: "group", role: "admin", may: ["read", "send", "react"], policy: {} };
  const poll = { own: false };
  assert.equal(may.closePoll(held, poll), true);
  assert.equal(may.deleteForEveryone(held, poll), false);
  for (const other of [{ role: "member" }, { kind: "direct" }, { encrypted: true }, { left: true }]) {
    assert.equal(may.closePoll({ ...held, ...other }, poll), false, JSON.stringify(other));
  }
});
