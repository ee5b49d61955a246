// An actor whose one client is in a Chromium page, with IndexedDB. It takes and returns attachments as bytes.
import { createRequire } from "node:module";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";

const browser = await createRequire(new URL("../js/", import.meta.url))("playwright-core").chromium.launch({
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
  args: [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-features=LocalNetworkAccessChecks",
  ],
});
const page = await browser.newPage();
page.on("pageerror", (error) => console.error(error));
page.on("console", (message) => console.error(message.text()));
await page.exposeFunction("write", (line) => void process.stdout.write(`${line}\n`));
await page.route("**/sdk/*", (route) => {
  const name = basename(route.request().url());
  if (name === "page") return route.fulfill({ contentType: "text/html", body: "<!doctype html><title>actor</title>" });
  return route.fulfill({ path: fileURLToPath(new URL(name === "js-actor.mjs" ? name : `../js/dist/${name}`, import.meta.url)) });
});

/** Runs in the page. */
async function start() {
  const [{ createActor }, { Client, ParleyError }, { encryption }] = await Promise.all(
    ["js-actor.mjs", "index.js", "encryption.js"].map((name) => import(`/sdk/${name}`)),
  );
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
}

for await (const line of createInterface(process.stdin)) {
  const { method, args } = JSON.parse(line);
  if (method === "open") {
    await page.goto(new URL("/sdk/page", args[0].url.replace(/^ws/, "http")).href); // the server accepts its own origin
    await page.evaluate(start);
  }
  await page.evaluate((text) => void window.receive(text), line);
}
await browser.close();
process.exit();
