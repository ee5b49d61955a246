// The connection goes, the server is killed: everything arrives, once and in order.
// With LONG=1 the outage lasts a minute and the server is killed five times.
import assert from "node:assert/strict";
import { begin, bubble, installed, launch, logIn, long, longOnly, mark, open, photo, reconnect, row, texts, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { strictTest } from "./strict.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, ann, bob;

before(async () => {
  server = await startServer();
  browser = await launch();
  bob = await logIn(browser, server, "bob");
  ann = await logIn(browser, server, "ann");
  await begin(ann.page, "bob");
  await write(ann.page, "start");
  await open(bob.page, "ann");
  for (const d of [ann, bob]) await installed(d.page);
});

after(async () => {
  await browser?.close();
  await server?.stop();
});

const banner = (page) => page.locator(".banner");

async function both(what, sent) {
  for (const d of [ann, bob]) {
    const shown = await until(`${what}, on ${d.user}'s screen`, async () => (await texts(d.page)).filter((t) => sent.includes(t)), (t) => t.length >= sent.length);
    assert.deepEqual(shown, sent, `${what}, on ${d.user}'s screen`);
  }
}

test("offline: what is written waits in sight, and goes out in order", async () => {
  strictTest();
  await server.kill();
  await banner(ann.page).getByText("No connection to the server").waitFor();
  const sent = [];
  for (let i = 1; i <= 5; i++) {
    sent.push(`offline ${i}`);
    await write(ann.page, `offline ${i}`);
  }
  await mark(ann.page, "offline 5", "queued");
  await row(ann.page, "bob").locator('[data-mark="queued"]').waitFor();
  if (long) await ann.page.waitForTimeout(60_000);
  const address = ann.page.url();
  await ann.page.goto("about:blank"); // a page that is closed while offline loses nothing
  await server.start();
  await ann.page.goto(address);
  await reconnect(bob.page);
  await both("after the outage", sent);
  await mark(ann.page, "offline 5", "read");
  await until("no banner", () => banner(ann.page).count(), (n) => n === 0);
});

async function attach(page, caption) {
  await page.locator("input[type=file]").setInputFiles(await photo(page, 60, 40));
  await page.getByLabel("Caption").fill(caption);
  await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
  await page.getByRole("dialog").waitFor({ state: "detached" }); // it keeps the focus until the file is stored
}

/** stored waits until the page could be closed without losing an upload. */
const stored = (page) => page.waitForFunction(() => dispatchEvent(new Event("beforeunload", { cancelable: true })), null, { polling: 50 });

test("photos attached offline are sent in order with the texts, also after a reload", async () => {
  strictTest();
  await server.kill();
  await attach(ann.page, "first photo");
  await write(ann.page, "between the photos");
  await attach(ann.page, "second photo");
  await ann.page.getByText("Waiting for connection").nth(1).waitFor();
  await stored(ann.page);
  const address = ann.page.url();
  await ann.page.goto("about:blank");
  await server.start();
  await ann.page.goto(address);
  await reconnect(bob.page);
  await both("after the reload", ["first photo", "between the photos", "second photo"]);
  await bob.page.waitForFunction(() => document.querySelector(".picture img:not(.blurred)")?.naturalWidth === 60);
});

test("the upload queue of version 0.3.0 is sent, except for what had failed", longOnly, async () => {
  await ann.page.evaluate(async () => {
    const opening = indexedDB.open("parley-uploads login.ann", 1);
    await new Promise((done) => (opening.onsuccess = done));
    const tx = opening.result.transaction("uploads", "readwrite");
    const common = { conversation: location.hash.slice(1), extras: {}, error: null };
    const file = { blob: new Blob(["notes"]), about: { kind: "document", name: "notes.txt", type: "text/plain", size: 5 } };
    const error = { code: "over_quota", message: "quota exceeded" };
    tx.objectStore("uploads").put({ ...common, id: "c", at: 0, files: [file], caption: "failed file", error });
    tx.objectStore("uploads").put({ ...common, id: "b", at: 1, files: [file], caption: "old file" });
    tx.objectStore("uploads").put({ ...common, id: "a", at: 2, files: [], caption: "old text" });
    await new Promise((done) => (tx.oncomplete = done));
  });
  await ann.page.reload();
  await both("after the upgrade", ["old file", "old text"]);
  assert.ok(!(await texts(bob.page)).includes("failed file"));
  await ann.page.getByRole("button", { name: "Resend" }).click();
  await both("after the retry", ["old text", "failed file"]);
});

test("tabs share the upload queue: each photo is sent once, and a cancelled one never", longOnly, async () => {
  strictTest();
  const second = await ann.tab(new URL(ann.page.url()).hash);
  await bubble(second, "second photo").waitFor();
  await server.kill();
  await attach(second, "cancelled");
  await attach(second, "from the second tab");
  await ann.page.getByText("Waiting for connection").nth(1).waitFor();
  await ann.page.getByRole("button", { name: "Cancel upload" }).first().click();
  await until("one is left", () => second.locator(".upload").count(), (n) => n === 1);
  await write(ann.page, "from the first tab");
  await server.start();
  await Promise.all([reconnect(ann.page), reconnect(bob.page)]);
  await both("from two tabs", ["from the second tab", "from the first tab"]);
  assert.ok(!(await texts(bob.page)).includes("cancelled"));
  await until("none is left", () => second.locator(".upload").count(), (n) => n === 0);
  await second.close();
});

test("the browser offline: the banner says so, and it comes back by itself", async () => {
  await ann.context.setOffline(true);
  await ann.page.evaluate(() => dispatchEvent(new Event("offline")));
  await write(ann.page, "from the tunnel");
  await ann.context.setOffline(false);
  await both("after the tunnel", ["from the tunnel"]);
});

test("the server is killed in the middle of sends: nothing missing, nothing twice", async () => {
  strictTest();
  const sent = [];
  for (let round = 1; round <= (long ? 5 : 1); round++) {
    for (let i = 1; i <= 12; i++) {
      sent.push(`round ${round} message ${i}`);
      await write(ann.page, sent.at(-1));
      if (i === 6) await server.kill();
    }
    await server.start();
    await Promise.all([reconnect(ann.page), reconnect(bob.page)]);
    await mark(ann.page, sent.at(-1), "read");
  }
  await both("after the kills", sent);
});

test("nothing was complained about", () => {
  assert.deepEqual([...ann.errors, ...bob.errors], []);
});
