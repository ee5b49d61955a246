// In Chromium: two tabs share one device's keys.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { chromium, type Page } from "playwright-core";
import type { Client } from "../src/index.js";
import { launchOptions } from "./chromium.js";
import { Device, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, late, readable } from "./wait.js";

declare const c: Client;

test("a follower tab encrypts, takes over from the leader, and erases the keys", async (t) => {
  const parley = await Parley.start();
  t.after(() => parley.stop());
  const browser = await chromium.launch(launchOptions("--disable-features=LocalNetworkAccessChecks"));
  t.after(() => browser.close());
  const context = await browser.newContext();
  context.setDefaultTimeout(late);
  const fetched: string[] = [];
  await context.route("**/sdk/*", (route) => {
    const name = route.request().url().split("/").at(-1)!;
    fetched.push(name);
    return route.fulfill(
      name === "page"
        ? { contentType: "text/html", body: "" }
        : { contentType: "text/javascript", body: readFileSync(`${process.env.PARLEY_JS}dist/${name}`) },
    );
  });
  const token = parley.token("ann");
  const tab = async (): Promise<Page> => {
    const page = await context.newPage();
    await page.goto(`http://${parley.address}/sdk/page`);
    await page.evaluate(`import("/sdk/index.js").then(async ({ Client }) => {
      window.c = await Client.open({ token: () => "${token}", encryption: () => import("/sdk/encryption.js").then((m) => m.encryption()) });
    })`);
    await eventually(() => page.evaluate(() => c.connection.status), "online");
    return page;
  };
  const bob = await new Device(parley, "bob").online();
  const [leader, follower] = [await tab(), await tab()];
  await eventually(() => fetched.filter((name) => name === "encryption.js").length, 1); // only the leader loads it

  const id = await follower.evaluate(async () => {
    const { id } = await c.createDirect("bob", { encrypted: true });
    await c.send(id, "one", { media: [await c.upload(id, new Blob(["picture"], { type: "image/png" }))] });
    return id;
  });
  await readable(() => shown(bob.c, id), ["one"]);
  await bob.c.send(id, "two");
  await readable(() => shown(bob.c, id), ["one", "two"]);
  await follower.evaluate((id) => c.send(id, "three").then(() => {}), id);
  await leader.close();
  await readable(() => shown(bob.c, id), ["one", "two", "three"]);
  await bob.say(id, "four");
  await eventually(
    () => follower.evaluate(async (id) => (await c.history(id)).items.flatMap((i) => (i.type === "message" && i.text) || []), id),
    ["one", "two", "three", "four"],
  );

  const third = await tab();
  assert.deepEqual(
    await third.evaluate(async (id) => {
      const media = (await c.history(id)).items.flatMap((i) => (i.type === "message" ? i.media : []));
      return [c.leader, await (await fetch(await c.url(id, media[0]!))).text(), (await c.encryption.status(id)).authenticator];
    }, id),
    [false, "picture", (await bob.c.encryption.status(id)).authenticator],
  );
  assert.equal(await third.evaluate(async () => (await indexedDB.databases()).length), 2);
  assert.deepEqual(await third.evaluate(() => c.erase().then(() => indexedDB.databases())), []);

  // A former leader writes nothing once another tab has opened the store.
  assert.equal(
    await third.evaluate(`import("/sdk/encryption.js").then(async ({ IndexedDBEncryptionStore: Store }) => {
    const [former, current] = [new Store("fenced"), new Store("fenced")];
    await former.open();
    await current.open();
    const code = await former.write(new Map([["a", new Uint8Array(1)]])).catch((e) => e.code);
    return code + (await current.read("a", "b", 1)).length;
  })`),
    "replaced0",
  );
});
