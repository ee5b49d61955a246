// An actor whose one client is in a Chromium page, with IndexedDB. It takes and returns attachments as bytes.
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:http";
import { createRequire } from "node:module";
import { basename } from "node:path";
import { createInterface } from "node:readline";

const server = createServer(async (request, response) => {
  const name = basename(request.url);
  if (name === "") return response.setHeader("Content-Type", "text/html").end("<!doctype html><title>actor</title>");
  const body = await readFile(new URL(name === "js-actor.mjs" ? name : `../js/dist/${name}`, import.meta.url)).catch(() => undefined);
  return response.writeHead(body ? 200 : 404, { "Content-Type": name.endsWith(".wasm") ? "application/wasm" : "text/javascript" }).end(body);
});
await once(server.listen(0, "127.0.0.1"), "listening");

const browser = await createRequire(new URL("../js/", import.meta.url))("playwright-core").chromium.launch({
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
  args: ["--no-sandbox", "--disable-gpu", "--disable-background-networking", "--disable-component-update", "--disable-features=LocalNetworkAccessChecks"],
});
const page = await browser.newPage();
page.on("pageerror", (error) => console.error(error));
page.on("console", (message) => console.error(message.text()));
await page.exposeFunction("write", (line) => void process.stdout.write(`${line}\n`));
await page.goto(`http://127.0.0.1:${server.address().port}/`);
await page.evaluate(async () => {
  const [{ createActor }, { Client, ParleyError }, { encryption }] = await Promise.all(["/js-actor.mjs", "/index.js", "/encryption.js"].map((url) => import(url)));
  window.receive = createActor({
    async open(options) {
      const client = await Client.open({ ...options, encryption: encryption() });
      client.download = async (id, media) => {
        const blob = await (await fetch(await client.url(id, media))).blob();
        return { type: blob.type, size: blob.size, bytes: new Uint8Array(await blob.arrayBuffer()) };
      };
      return client;
    },
    write: window.write,
    toBase64: (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")),
    fromBase64: (text) => Uint8Array.from(atob(text), (char) => char.charCodeAt(0)),
    ParleyError,
    statics: {},
  });
});

for await (const line of createInterface(process.stdin)) await page.evaluate((text) => void window.receive(text), line);
await browser.close();
process.exit();
