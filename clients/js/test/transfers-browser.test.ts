// In Chromium: uploads across a reload, below a path prefix, and through another origin's proxy.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { after, before, test, type TestContext } from "node:test";
import { chromium, type Browser } from "playwright-core";
import type { Client } from "../src/index.js";
import { launchOptions } from "./chromium.js";
import { bodyLimit, Front, page as html } from "./front.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

declare const c: Client;

let parley: Parley;
let browser: Browser;
let count = 0;

before(async () => {
  parley = await Parley.start();
  browser = await chromium.launch(launchOptions());
});

after(async () => {
  await browser?.close();
  await parley.stop();
});

/** Opens an app's page, whose client reaches Parley on another origin below /chat. */
async function app(t: TestContext, encrypted: boolean) {
  const port = Number(parley.address.split(":")[1]);
  const [site, front] = [await Front.start(t, port), await Front.start(t, port)];
  site.intercept = ({ url }, r) =>
    url!.startsWith("/sdk/")
      ? r.setHeader("Content-Type", "text/javascript").end(readFileSync(`${process.env.PARLEY_JS}dist/${url!.slice(5)}`))
      : html(r);
  front.route = (path) => (path.startsWith("/chat/") ? path.slice(5) : undefined);
  const [page, token] = [await browser.newPage(), parley.token(`ann${count++}`)];
  t.after(() => page.close());
  async function load(): Promise<void> {
    await page.goto(`http://127.0.0.1:${site.port}/`);
    await page.evaluate(`import("/sdk/index.js").then(async ({ Client }) => {
      const encryption = ${encrypted} ? () => import("/sdk/encryption.js").then((m) => m.encryption()) : undefined;
      window.c = await Client.open({ url: "ws://127.0.0.1:${front.port}/chat/ws", token: () => "${token}", encryption });
    })`);
  }
  await load();
  const id = await page.evaluate(async (encrypted) => (await c.createGroup("Alone", [], { encrypted })).id, encrypted);
  const send = (size: number) =>
    page.evaluate(
      async ([id, size]) =>
        void (await c.sendFile(
          id,
          new Uint8Array(size).map((_, i) => i % 251),
        )),
      [id, size] as const,
    );
  /** Returns the size of the newest file, if its bytes are right. */
  const received = () =>
    page.evaluate(async (id) => {
      const bytes = new Uint8Array(await (await fetch(await c.url(id, c.conversation(id)!.preview!.media[0]!))).arrayBuffer());
      return bytes.every((byte, i) => byte === i % 251) && bytes.length;
    }, id);
  return { front, load, send, received, failures: () => page.evaluate((id) => c.drafts(id)[0]?.upload?.failures, id) };
}

for (const encrypted of [false, true]) {
  test(`${encrypted ? "an encrypted" : "a plain"} upload below a prefix continues after a reload`, async (t) => {
    const { front, load, send, received } = await app(t, encrypted);
    let held = false;
    front.intercept = (q) => !held && (held = Number(q.headers["upload-offset"]) > 1.5e6);
    await send(3e6);
    await until("half is sent", () => held);
    const before = front.requests.length;
    await load();
    await eventually(received, 3e6);
    assert.ok(front.requests.slice(before).reduce((sum, q) => sum + q.size, 0) < 1.6e6);
    assert.ok(front.requests.every(({ path }) => path.startsWith("/chat/")));
  });
}

test("a portal's page does not count, and a 413 that the page cannot read makes the pieces smaller", async (t) => {
  const { front, send, received, failures } = await app(t, false);
  await send(100);
  await eventually(received, 100);
  front.intercept = (q, r) => q.method !== "OPTIONS" && html(r.setHeader("Access-Control-Allow-Origin", "*"));
  await send(200);
  await until("an attempt has failed", failures);
  front.intercept = bodyLimit;
  await eventually(received, 200);
  await send(33e6);
  await eventually(received, 33e6);
  assert.ok(front.requests.filter((q) => q.size > 2 ** 20).length <= 1);
});
