// Runs the commands and files of "Parley in one page" from the packed SDKs, with a browser. Only ports and user IDs differ.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { test } from "node:test";
import { launch } from "../../../web/test/browser.mjs";
import { uuidOf, withLatency, withUUIDs } from "../../../web/test/realistic.mjs";
import { binary, freePort, startServer } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { root } from "./project.mjs";

/** Follows the page in the server's directory, and returns once the app is listening. */
async function setUp(t) {
  const port = await freePort();
  const text = readFileSync(`${root}docs/start/one-page.md`, "utf8").replaceAll("3000", port);
  const [serve, commands] = [...text.matchAll(/```sh\n(.*?)\n```/gs)].map((block) => block[1]);
  const server = await startServer(serve.split(" ").slice(1));
  const network = await withLatency(server.port);
  const programs = {};
  t.after(async () => {
    for (const program of Object.values(programs)) program.kill();
    network.close();
    await server.stop();
  });

  const cwd = server.folder;
  for (const [, name, code] of text.matchAll(/### (\S+)\n\n```\w+\n(.*?)```/gs)) {
    writeFileSync(join(cwd, name), withUUIDs(code, ["ann", "bob", "bot"]).replaceAll(":8080", `:${network.port}`));
  }
  symlinkSync(binary, join(cwd, "parley"));
  execFileSync("npm", ["pack", "--silent", "--ignore-scripts", `${root}clients/js`, `${root}clients/server/node`], { cwd });
  const env = { ...process.env, PATH: `${cwd}:${process.env.PATH}`, npm_config_offline: "true", npm_config_audit: "false" };
  const script = commands.replace("node app.mjs & node bot.mjs", 'echo "$PARLEY_KEY" >key');
  execFileSync("sh", ["-euc", script], { cwd, env });
  env.PARLEY_KEY = readFileSync(join(cwd, "key"), "utf8").trim();
  const headers = { Authorization: `Bearer ${env.PARLEY_KEY}` };
  await until("the key works", async () => (await fetch(`${server.url}/v1/admin/users`, { headers })).ok, Boolean);

  const start = (name) => (programs[name] = spawn(process.execPath, [name], { cwd, env, stdio: ["ignore", "ignore", "inherit"] }));
  start("app.mjs");
  start("bot.mjs");
  const url = `http://127.0.0.1:${port}`;
  await until("the app listens", () => fetch(url).catch(() => false), Boolean);
  return { server, url, programs, start };
}

test("the chat page and the bot", async (t) => {
  const { server, url, programs, start } = await setUp(t);
  const browser = await launch();
  t.after(() => browser.close());
  const errors = [];
  async function open(user) {
    const page = await browser.newPage();
    page.on("pageerror", (error) => errors.push(error.message));
    await page.goto(`${url}/?user=${uuidOf(user)}`);
    return page;
  }
  async function write(page, text) {
    await page.getByLabel("Message").fill(text);
    await page.getByRole("button").click();
  }
  const [ann, bob] = [await open("ann"), await open("bob")];
  const lines = [];
  async function bothShow(...added) {
    lines.push(...added);
    for (const page of [ann, bob]) {
      await until(
        `the page does not show ${JSON.stringify(lines)}`,
        () => page.getByRole("listitem").allTextContents(),
        (shown) => shown.join("\n") === lines.join("\n"),
      );
    }
  }

  await t.test("users see each other's messages as text, also after a reload", async () => {
    await write(ann, "<b>hello</b>");
    await bothShow("Ann: <b>hello</b>");
    await bob.reload();
    await bothShow();
  });

  await t.test("the bot answers, but not itself", async () => {
    await write(bob, "/echo /echo hi");
    await bothShow("Bob: /echo /echo hi", "Bot: /echo hi");
    await write(ann, "/echo next");
    await bothShow("Ann: /echo next", "Bot: next");
  });

  await t.test("a bot that gets all events again answers only what it has missed", async () => {
    programs["bot.mjs"].kill("SIGKILL");
    await once(programs["bot.mjs"], "exit");
    rmSync(join(server.folder, "cursor"));
    await write(ann, "/echo missed");
    start("bot.mjs");
    await bothShow("Ann: /echo missed", "Bot: missed");
  });

  await t.test("a message that is written while the server is down arrives and is answered", async () => {
    await server.kill();
    await write(ann, "/echo back");
    await ann.getByText("Ann: /echo back (queued)").waitFor();
    await server.start();
    await bothShow("Ann: /echo back", "Bot: back");
  });

  await t.test("a stranger is not let in", async () => {
    const eve = await open("eve");
    await eve.getByText("You are not a member.").waitFor();
  });

  assert.deepEqual(errors, []);
  for (const page of [ann, bob]) assert.equal(await page.getByRole("alert").textContent(), "");
});
