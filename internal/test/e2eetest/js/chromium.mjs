// A device in a Chromium page, with IndexedDB. Argument: the repository.
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { emit, serve } from "./lines.mjs";

const root = process.argv[2];
const files = {
  "/": ["text/html", "<!doctype html><title>device</title>"],
  "/actor.mjs": ["text/javascript", readFileSync(new URL("actor.mjs", import.meta.url))],
  "/mls.wasm": ["application/wasm", readFileSync(root + "/internal/mls/mls.wasm")],
};
const server = createServer((request, response) => {
  const [type, body] = files[request.url] ?? files["/"];
  response.setHeader("Content-Type", type).end(body);
});
await once(server.listen(0, "127.0.0.1"), "listening");

const browser = await createRequire(root + "/clients/js/")("playwright-core").chromium.launch({
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
  args: [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--no-first-run",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
  ],
});
const context = await browser.newContext();
let page;

async function load() {
  page = await context.newPage();
  page.on("pageerror", (e) => emit({ stopped: `uncaught in the page: ${e.stack}` }));
  page.on("console", (m) => (m.text().startsWith("emit ") ? emit(JSON.parse(m.text().slice(5))) : console.error(m.text())));
  await page.goto(`http://127.0.0.1:${server.address().port}/`);
  await page.evaluate(async (module) => {
    const { actor } = await import(module);
    window.run = actor({ wasm: "/mls.wasm", emit: (line) => console.log("emit " + JSON.stringify(line)) });
  }, "/actor.mjs");
}

await serve(async (q) => {
  if (q.op === "close") return page.close();
  if (q.op === "open") await load();
  return page.evaluate((q) => window.run(q).catch((e) => Promise.reject(new Error(`${e.code}: ${e.message}`))), q);
});
await browser.close();
process.exit();
