// Runs the example of each feature's page as docs/start/examples.md describes. Only the port differs, and LiveKit is a stand-in.
// It needs bin/parley, clients/js/dist, clients/server/node/dist and the packages of examples/assistant.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdirSync, readdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { promisify } from "node:util";
import { startRoomApi } from "../../web/test/calls/room-api.mjs";
import { binary, startServer } from "../../web/test/server.mjs";
import { late } from "../../web/test/wait.mjs";

const docs = join(import.meta.dirname, "..");

/**
 * Returns the first block of a language in a section of a page.
 * @param {string} page
 * @param {string} heading
 * @param {string} language
 */
function block(page, heading, language) {
  const sections = readFileSync(join(docs, page), "utf8").split("\n## ");
  const section = sections.find((text) => text.startsWith(`${heading}\n`));
  const code = section?.match(new RegExp("```" + language + "\n(.*?)```", "s"))?.[1];
  assert.ok(code, `${page} has no ${language} block under "${heading}"`);
  return code;
}

await test("the examples print what their pages say", async (t) => {
  const liveKit = await startRoomApi();
  t.after(() => liveKit.stop());
  const server = await startServer(["serve", "--dev", ...liveKit.flags]);
  t.after(() => server.stop());
  const cwd = server.folder;
  mkdirSync(join(cwd, "node_modules/@parleychat"), { recursive: true });
  symlinkSync(join(docs, "../clients/js"), join(cwd, "node_modules/@parleychat/client"));
  symlinkSync(join(docs, "../clients/server/node"), join(cwd, "node_modules/@parleychat/server"));
  for (const name of ["ai", "zod"]) symlinkSync(join(docs, "../examples/assistant/node_modules", name), join(cwd, "node_modules", name));
  symlinkSync(binary, join(cwd, "parley"));
  writeFileSync(join(cwd, "setup.mjs"), block("start/examples.md", "2. The set-up file", "js").replaceAll(":8080", `:${server.port}`));
  const env = { PATH: cwd };

  for (const name of readdirSync(join(docs, "features"))) {
    const page = `features/${name}`;
    await t.test(page, async () => {
      writeFileSync(join(cwd, "example.mjs"), block(page, "Example", "js").replaceAll("127.0.0.1:8080", `127.0.0.1:${server.port}`));
      const { stdout } = await promisify(execFile)(process.execPath, ["example.mjs"], { cwd, env, timeout: late });
      assert.equal(stdout, block(page, "Example", "text"));
    });
  }
});
