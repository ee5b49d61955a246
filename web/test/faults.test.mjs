// What real networks and devices do: a hanging login, blocked WebSockets, an upgrade, a wrong clock and failing storage.
import assert from "node:assert/strict";
import { createServer, request } from "node:http";
import { connect } from "node:net";
import { begin, bubble, Device, encrypt, launch, logIn, mark, online, open, texts, title, write } from "./browser.mjs";
import { startServer } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

let server, browser, bob, proxy;
const faults = { tokenHangs: false, stripsUpgrade: false, upgraded: false, noSignal: false, uploadHangs: false };
const tunnels = new Set();
const inMemory = "This browser doesn’t let the page store data.";
const storageFull = "Browser storage is full, so unsent messages can’t be saved.";

function forward(q, response) {
  if (faults.tokenHangs && q.url === "/v1/dev/token") return;
  if (faults.uploadHangs && ["PUT", "PATCH"].includes(q.method)) return;
  const page = faults.upgraded && q.url === "/";
  const headers = page ? { host: q.headers.host } : q.headers;
  const upstream = request(server.url + q.url, { method: q.method, headers }, async (r) => {
    if (!page) return void r.pipe(response.writeHead(r.statusCode, r.headers));
    const html = Buffer.concat(await r.toArray()).toString();
    response.writeHead(200, { "Content-Type": "text/html" }).end(html.replace(/index-[\w-]+\.js/, "index-next.js"));
  });
  q.pipe(upstream.on("error", () => response.destroy()));
}

function tunnel(q, socket) {
  if (faults.noSignal) return void socket.destroy();
  const upstream = connect(server.port, "127.0.0.1");
  const headers = Object.entries(q.headers).filter(([name]) => !faults.stripsUpgrade || name !== "upgrade");
  upstream.write(`GET ${q.url} HTTP/1.1\r\n${headers.map(([name, value]) => `${name}: ${value}\r\n`).join("")}\r\n`);
  for (const end of [socket, upstream]) tunnels.add(end.on("error", () => {}));
  socket.pipe(upstream).pipe(socket);
}

const cut = () => tunnels.forEach((socket) => socket.destroy());

before(async () => {
  server = await startServer();
  proxy = createServer(forward).on("upgrade", tunnel);
  await new Promise((done) => {
    proxy.listen(0, "127.0.0.1", done);
  });
  proxy.url = `http://127.0.0.1:${proxy.address().port}`;
  browser = await launch();
  bob = await logIn(browser, server, "bob");
});

after(async () => {
  await browser?.close();
  await server?.stop();
  cut();
  proxy?.closeAllConnections();
  proxy?.close();
});

/** Runs a test with a user behind the proxy, whose connection is cut when a fault begins. */
function behindProxy(fault, run) {
  return async () => {
    const d = await logIn(browser, proxy, fault.toLowerCase());
    faults[fault] = true;
    cut();
    try {
      await run(d.page);
    } finally {
      faults[fault] = false;
      await d.close();
    }
  };
}

/** Logs in without waiting for the banners to go. `prepare` gets the device first. */
async function logInWith(user, prepare) {
  const d = await Device.open(browser, server);
  await prepare(d);
  await d.page.reload();
  await d.page.getByLabel("Name", { exact: true }).fill(user);
  await d.page.getByRole("button", { name: "Log in", exact: true }).click();
  await d.page.getByRole("heading", { name: "Chats" }).waitFor();
  return d;
}

test(
  "a token request that is never answered is made again when the network is back",
  behindProxy("tokenHangs", async (page) => {
    await page.getByText("Connecting…").waitFor();
    faults.tokenHangs = false;
    await page.evaluate(() => dispatchEvent(new Event("online")));
    await online(page);
  }),
);

test(
  "a proxy that strips the upgrade is named",
  behindProxy("stripsUpgrade", async (page) => {
    await page.getByText("This network blocks the chat’s connection").waitFor();
    faults.stripsUpgrade = false;
    await page.evaluate(() => dispatchEvent(new Event("online")));
    await online(page);
  }),
);

test(
  "an open tab offers a reload after an upgrade",
  behindProxy("upgraded", async (page) => {
    await page.getByText("A new version is available.").waitFor();
    faults.upgraded = false;
    await Promise.all([page.waitForEvent("load"), page.getByRole("button", { name: "Reload" }).click()]);
  }),
);

test("with a clock that is two hours fast, a poll with an hour left is open", async () => {
  const { page, context } = await logInWith("fast", (d) =>
    d.context.addInitScript(() => {
      const { now } = Date;
      Date.now = () => now() + 2 * 3_600_000;
    }),
  );
  await begin(page, "bob");
  await write(page, "ask me");
  await mark(page, "ask me", "delivered");
  const headers = { Authorization: `Bearer ${server.token("bob")}`, "Content-Type": "application/json" };
  const card = { type: "poll", question: "Lunch?", options: ["Soup", "Pie"], closes: new Date(Date.now() + 3_600_000) };
  const address = `${server.url}/v1/conversations/${page.url().split("#")[1]}/messages`;
  assert.ok((await fetch(address, { method: "POST", headers, body: JSON.stringify({ text: "Lunch?", card }) })).ok);
  await bubble(page, "Soup").waitFor();
  assert.doesNotMatch(await bubble(page, "Soup").textContent(), /Final results/);
  await context.close();
});

test("with the quota used up, the chat goes on from memory, also after a reload, and encryption pauses", async () => {
  const cem = await logIn(browser, server, "cem");
  let cdp;
  const setQuota = (quotaSize) => cdp.send("Storage.overrideQuotaForOrigin", { origin: server.url, quotaSize });
  const { page, context } = await logInWith("full", async (d) => {
    cdp = await d.context.newCDPSession(d.page);
    await setQuota(10_000_000);
  });
  await online(page);
  await page.getByRole("button", { name: "New conversation" }).first().click();
  await encrypt(page);
  await page.getByLabel("Recipient").fill("cem");
  await page.keyboard.press("Enter");
  await title(page, "cem");
  await write(page, "secret");
  await mark(page, "secret", "delivered");
  await begin(page, "bob");
  await write(page, "before");
  await mark(page, "before", "delivered");
  await setQuota(1);
  // Chromium checks the quota again only when a write exceeds the space that it last saw.
  await page.evaluate(async () => {
    const request = indexedDB.open("filler");
    const noise = Array.from({ length: 200 }, () => crypto.getRandomValues(new Uint8Array(60_000)));
    request.onupgradeneeded = () => noise.forEach((bytes, i) => request.result.createObjectStore(String(i)).put(bytes, 0));
    await new Promise((done) => {
      request.onerror = request.onsuccess = done;
    });
  });
  await page.reload();
  await page.getByText(storageFull).waitFor();
  await write(page, "while full");
  await mark(page, "while full", "delivered");
  await page.getByText("Encrypted conversations are paused, because").waitFor();
  await setQuota(undefined);
  await page.reload();
  await online(page);
  await write(page, "after");
  await mark(page, "after", "delivered");
  await open(bob.page, "full");
  await until(
    "all arrive once",
    () => texts(bob.page),
    (all) => all.join() === "before,while full,after",
  );
  await open(page, "cem");
  await write(page, "the keys have survived");
  await open(cem.page, "full");
  await bubble(cem.page, "the keys have survived").waitFor();
  await cem.close();
  await context.close();
});

/** Has IndexedDB refuse each value above so many bytes, until a reload. Only files count as more than 1. */
const limitWrites = (page, max) =>
  page.evaluate((max) => {
    globalThis.realPut ??= IDBObjectStore.prototype.put;
    IDBObjectStore.prototype.put = function (value, ...key) {
      if ((value?.byteLength || 1) > max) throw new DOMException("no room", "QuotaExceededError");
      return globalThis.realPut.call(this, value, ...key);
    };
  }, max);
const asksBeforeLeaving = (page) => page.evaluate(() => !dispatchEvent(new Event("beforeunload", { cancelable: true })));
const input = (page) => page.getByLabel("Message", { exact: true });

/** Logs a user in behind the proxy, and sends "first" to Bob. */
async function chatting(t, user) {
  const d = await logIn(browser, proxy, user);
  t.after(() => {
    faults.noSignal = faults.uploadHangs = false;
    return d.close();
  });
  d.page.on("dialog", (dialog) => dialog.accept());
  await begin(d.page, "bob");
  await write(d.page, "first");
  await mark(d.page, "first", "delivered");
  return d.page;
}

test("storage: a text that is only in memory asks before leaving, and returns to the input once", async (t) => {
  const page = await chatting(t, "tunnel");
  faults.noSignal = true;
  cut();
  await page.getByText("Your messages will be sent when you reconnect.").waitFor();
  await write(page, "stored");
  await mark(page, "stored", "queued");
  await limitWrites(page, 0);
  for (const text of ["one", "two"]) {
    await write(page, text);
    await mark(page, text, "queued");
  }
  assert.equal(await asksBeforeLeaving(page), true);
  await page.getByText("Keep this page open until your messages are sent.").waitFor();
  await page.reload();
  await page.getByText("A message may not have been sent.").waitFor();
  assert.equal(await input(page).inputValue(), "one\ntwo");
  faults.noSignal = false;
  await page.reload();
  await mark(page, "stored", "delivered");
  assert.equal(await input(page).inputValue(), "one\ntwo");

  await limitWrites(page, 0);
  await write(page, "acknowledged");
  await mark(page, "acknowledged", "delivered");
  assert.equal(await asksBeforeLeaving(page), false);
  await page.reload();
  await bubble(page, "acknowledged").waitFor();
  assert.equal(await input(page).inputValue(), "");
  assert.deepEqual(await texts(page), ["first", "stored", "acknowledged"]);
});

test("storage: a file that does not fit is sent from memory, and the store stays in use", async (t) => {
  const page = await chatting(t, "big");
  async function attach(caption) {
    await limitWrites(page, 10_000);
    await page.locator("input[type=file]").setInputFiles({ name: "a.txt", mimeType: "text/plain", buffer: Buffer.alloc(50_000, "a") });
    await page.getByRole("dialog").getByLabel("Caption").fill(caption);
    await page.getByRole("dialog").getByRole("button", { name: "Send" }).click();
  }
  await attach("arrives");
  await mark(page, "arrives", "delivered");
  assert.equal(await asksBeforeLeaving(page), false);
  assert.equal(await page.getByRole("alert").count(), 0);

  faults.uploadHangs = true;
  await attach("interrupted");
  await write(page, "later");
  await mark(page, "later", "queued");
  assert.equal(await asksBeforeLeaving(page), true);
  await page.reload();
  await page.getByText("Not sent: attach the file again.").first().waitFor();
  await bubble(page, "interrupted").waitFor();
  await mark(page, "later", "delivered");
  assert.equal(await asksBeforeLeaving(page), false);
});

test("storage: the banners of all tabs say that it is full, and the pause of encryption ends with free space", async (t) => {
  const dan = await logIn(browser, server, "dan");
  const eve = await logIn(browser, server, "eve");
  t.after(() => Promise.all([dan.close(), eve.close()]));
  const { page } = eve;
  await page.getByRole("button", { name: "New conversation" }).first().click();
  await encrypt(page);
  await page.getByLabel("Recipient").fill("dan");
  await page.keyboard.press("Enter");
  await title(page, "dan");
  await write(page, "secret");
  await mark(page, "secret", "delivered");
  await limitWrites(page, 0);
  await write(page, "while full");
  const paused = page.getByText("Encrypted conversations are paused, because");
  await paused.waitFor();
  await limitWrites(page, 1e9);
  await mark(page, "while full", "delivered");
  await paused.waitFor({ state: "detached" });
  await page.getByText(storageFull).waitFor();
  await (await eve.sameUserTab()).getByText(storageFull).waitFor();
});

test("a queued message shows the server's time, whatever the device's clock says", async (t) => {
  const page = await chatting(t, "ahead");
  await page.context().addInitScript(() => {
    const { now } = Date;
    Date.now = () => now() + 33 * 3_600_000;
  });
  await page.reload();
  await write(page, "second");
  await mark(page, "second", "delivered");
  faults.noSignal = true;
  cut();
  const since = Date.now();
  await write(page, "waiting");
  await mark(page, "waiting", "queued");
  const shown = await bubble(page, "waiting").locator("time").textContent();
  const format = new Intl.DateTimeFormat("en-GB", { hour: "numeric", minute: "2-digit" });
  const right = [];
  for (let at = since - 60_000; at < Date.now() + 120_000; at += 60_000) right.push(format.format(at).padStart(5, "0"));
  assert.ok(right.includes(shown.padStart(5, "0")), `${shown} is not among ${right}`);
});

test("if IndexedDB never opens, the chat works from memory", async () => {
  const { page, context } = await logInWith("stuck", (d) =>
    d.context.addInitScript(() => {
      IDBFactory.prototype.open = () => ({});
      const start = setInterval;
      globalThis.setInterval = (run, ms) => start(run, ms === 1_000 ? 100 : ms);
    }),
  );
  await page.getByText(inMemory).waitFor();
  await begin(page, "bob");
  await write(page, "from memory");
  await mark(page, "from memory", "delivered");
  await context.close();
});

test("clearing the site's data under an open tab changes nothing in the chat", async () => {
  const { page, context } = await logIn(browser, server, "cleared");
  await begin(page, "bob");
  const sent = ["one", "two", "three", "four", "five"];
  for (const text of sent) await write(page, text);
  await mark(page, "five", "delivered");
  await page.reload();
  await bubble(page, "five").waitFor();
  await online(page);
  await (await context.newCDPSession(page)).send("Storage.clearDataForOrigin", { origin: server.url, storageTypes: "indexeddb" });
  await write(page, "six");
  await page.getByText("Browser storage was cleared.").waitFor();
  await mark(page, "six", "delivered");
  assert.equal(await page.getByText("Empty message").count(), 0);
  assert.deepEqual(await texts(page), [...sent, "six"]);
  await context.close();
});
