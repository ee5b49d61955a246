// An actor whose one client is in a Chromium page, with IndexedDB. It takes and returns attachments as bytes.
// Its argument is the directory of the SDK's modules; the default is clients/js/dist.
import { createRequire } from "node:module";
import { basename, join } from "node:path";
import { fileURLToPath } from "node:url";
import { lines } from "./lines.mjs";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
const sdk = process.argv[2] ?? here("../js/dist");
const write = (line) => void process.stdout.write(`${line}\n`);

const browser = await createRequire(here("../js/"))("playwright-core").chromium.launch({
  executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
  args: [
    "--no-sandbox",
    "--disable-gpu",
    "--disable-quic",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-features=LocalNetworkAccessChecks",
  ],
});
const context = await browser.newContext();
await context.route("**/sdk/*", (route) => {
  const name = basename(route.request().url());
  if (name === "page") return route.fulfill({ contentType: "text/html", body: "<!doctype html><title>actor</title>" });
  return route.fulfill({ path: name === "js-actor.mjs" ? here(name) : join(sdk, name) });
});

/** Runs in the page. */
async function start() {
  const [{ createActor }, { Client, ParleyError }, { encryption }] = await Promise.all(
    ["js-actor.mjs", "index.js", "encryption.js"].map((name) => import(`/sdk/${name}`)),
  );
  window.receive = createActor({
    open: (options) => Client.open({ ...options, encryption: encryption() }),
    write: window.writeLine,
    toBase64: (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join("")),
    fromBase64: (text) => Uint8Array.from(atob(text), (char) => char.charCodeAt(0)),
    ParleyError,
    statics: {},
  });
}

/** Opens a page for a client. Lines go through the DevTools protocol, which costs much less CPU than Playwright's calls. */
async function openPage(client, url) {
  const page = await context.newPage();
  page.on("console", (message) => console.error(message.text()));
  page.on("pageerror", (error) => {
    write(JSON.stringify({ client, event: { type: "stopped", error: { code: "untyped", message: `uncaught: ${error.stack}` } } }));
  });
  await page.goto(new URL("/sdk/page", url.replace(/^ws/, "http")).href); // the server accepts its own origin
  const session = await context.newCDPSession(page);
  session.on("Runtime.bindingCalled", ({ payload }) => write(payload));
  await session.send("Runtime.addBinding", { name: "writeLine" });
  await page.evaluate(start);
  return {
    send: (line) => session.send("Runtime.evaluate", { expression: `void receive(${JSON.stringify(line)})` }),
    close: () => page.close(),
  };
}

let page;
for await (const line of lines(process.stdin)) {
  const { id, client, method, args } = JSON.parse(line);
  if (method === "open") page = await openPage(client, args[0].url);
  if (method === "closePage") {
    await page.close();
    page = undefined;
    write(JSON.stringify({ id }));
  } else if (page !== undefined) {
    await page.send(line);
  } else if (id !== undefined) {
    write(JSON.stringify({ id, error: { code: "closed", message: "no page is open" } }));
  }
}
await browser.close();
process.exit();
