// Runs the JavaScript section of docs/start/quickstart.md against the packed SDK. Only the port
// differs from the page. cmd/parley/quickstart_test.go runs the other sections.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { test } from "node:test";
import { promisify } from "node:util";
import { Parley } from "./parley.js";
import { timeout } from "./wait.js";

const run = promisify(execFile);
const sdk = process.env.PARLEY_JS ?? "";

/** Returns the code blocks of one language in the JavaScript section. */
function blocks(language: string): string {
  const page = readFileSync(sdk + "../../docs/start/quickstart.md", "utf8");
  const section = page.split("\n## ").find((s) => s.startsWith("Send a message with JavaScript\n")) ?? "";
  const found = [...section.matchAll(/```(\w*)\n([^]*?)```/g)].filter((b) => b[1] === language);
  assert.ok(found.length > 0, `the section has no ${language} block`);
  return found.map((b) => b[2]).join("");
}

await test("the quick start's JavaScript example", async () => {
  const parley = await Parley.start(); // its directory holds the binary and data/
  try {
    await run("npm", ["pack", "--ignore-scripts", "--pack-destination", parley.dir], { cwd: sdk });
    writeFileSync(parley.dir + "/hello.mjs", blocks("js").replaceAll("127.0.0.1:8080", parley.address));
    const env = {
      ...process.env,
      PATH: `${parley.dir}:${process.env.PATH ?? ""}`,
      npm_config_offline: "true",
    };
    const { stdout } = await run("sh", ["-euc", blocks("sh")], { cwd: parley.dir, env, timeout: timeout(240_000) });
    assert.equal(stdout, blocks("text"));
  } finally {
    await parley.stop();
  }
});
