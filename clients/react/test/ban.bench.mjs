// Runs `parley bench gateway --trouble ban` with a browser among the viewers, and reports when the spam has left its screen.
// See "A browser in a room" in docs/internals/load-connections.md.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { createServer } from "node:http";
import { createInterface } from "node:readline";
import { launch } from "../../../web/test/browser.mjs";
import { roomFiles } from "./room-site.mjs";
import { visit } from "./site.mjs";

const [program, ...flags] = process.argv.slice(2);
assert.ok(program, "usage: ban.bench.mjs PARLEY [flags of parley bench gateway]");

/** Runs in the page: returns the time of the first frame without spam. Scrolling back keeps new messages from pushing it out. */
async function spamLeaves() {
  const frame = () => new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve, 50)));
  const list = () => document.querySelector(".messages");
  const shown = () => list()?.textContent.includes("recent spam");
  while (!shown()) await frame();
  list().scrollTop -= 200;
  while (shown()) await frame();
  return Date.now();
}

let files;
const site = createServer(({ url }, response) => {
  const type = { js: "text/javascript", css: "text/css" }[url.split(".").pop()] ?? "text/html";
  response.writeHead(files.has(url) ? 200 : 404, { "Content-Type": type }).end(files.get(url));
});
await once(site.listen(0, "127.0.0.1"), "listening");
const origin = `http://127.0.0.1:${site.address().port}`;
const browser = await launch();

async function view(url) {
  files = await roomFiles(`${url.replace("http", "ws")}/ws`, "bench", { minify: true });
  const request = { method: "POST", headers: { "Content-Type": "application/json" }, body: '{"user": "browser"}' };
  files.set("/chat-token", await (await fetch(`${url}/v1/dev/token`, request)).text());
  return (await visit(browser, `${origin}/`)).page.evaluate(spamLeaves);
}

const command = ["bench", "gateway", "--shape", "room", "--trouble", "ban", `--serve=--origin=${origin}`, ...flags];
const bench = spawn(program, command, { stdio: ["ignore", "inherit", "pipe"] });
const exited = once(bench, "exit");
try {
  let banned, gone;
  for await (const line of createInterface({ input: bench.stderr })) {
    console.error(line);
    const url = /room ".*" is at (\S+)/.exec(line)?.[1];
    if (url) view(url).then((at) => (gone = at), console.error);
    banned ||= Date.parse(/ban begins at (\S+)/.exec(line)?.[1]);
  }
  [process.exitCode] = await exited;
  assert.ok(gone > banned, "the browser did not see the spam come and go");
  console.log(`the spam left the browser's screen ${gone - banned} ms after the ban was requested`);
} finally {
  bench.kill();
  await browser.close();
  site.close();
}
