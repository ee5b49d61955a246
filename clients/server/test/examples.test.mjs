// Every example has a test that runs it with 40 ms of latency and with UUIDs as user IDs. See web/test/realistic.mjs.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { test } from "node:test";
import { root } from "./project.mjs";

const testOf = {
  assistant: "clients/server/test/assistant.test.mjs",
  gallery: "clients/react/test/gallery.test.mjs",
  marketplace: "clients/server/test/sdks.test.mjs",
  "order-chat": "clients/js/test/example.test.ts",
  "react-app": "clients/react/test/package.test.mjs",
  "support-inbox": "clients/react/test/package.test.mjs",
  "unread-email": "examples/unread-email/main_test.go",
};
const withoutNetworkAndUsers = ["embedded"];

for (const { name } of readdirSync(`${root}examples`, { withFileTypes: true }).filter((entry) => entry.isDirectory())) {
  if (withoutNetworkAndUsers.includes(name)) continue;
  test(`examples/${name} is tested with latency and UUIDs`, () => {
    const path = testOf[name];
    assert.ok(path, "write a test that uses web/test/realistic.mjs, and add it to testOf");
    const source = readFileSync(root + path, "utf8");
    assert.ok((path + source).includes(`examples/${name}`), `${path} does not run the example`);
    assert.ok(/withLatency[({]/.test(source), `${path} adds no latency`);
    assert.ok(/withUUIDs\(|uuidOf[(A-Z]/.test(source), `${path} uses no UUIDs`);
  });
}
