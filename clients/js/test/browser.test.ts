// In Chromium: what IndexedDB keeps, and tabs that are one device.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer, type Server, type ServerResponse } from "node:http";
import { tmpdir } from "node:os";
import { after, before, test } from "node:test";
import { chromium, type BrowserContext, type Page } from "playwright-core";
import type { AnyEvent, Client, Options } from "../src/index.js";
import { fromHex } from "../src/wire/bytes.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { launchOptions } from "./chromium.js";
import { Fake, message, room, sent, sleep, state, textsOf, tokenOf, type FakeConnection } from "./fake.js";
import { eventually, late } from "./wait.js";

/** What the page keeps between two words of a test. */
interface Window {
  parley: typeof import("../src/index.js");
  c: Client;
  events: AnyEvent[];
}

let context: BrowserContext;
let dir: string;
let server: Server;
let origin: string;
/** Gets the response to a request for /freeze, which stays open until the test ends it. */
let onFreeze: (r: ServerResponse) => void;

before(async () => {
  const module = readFileSync(process.env.PARLEY_JS + "dist/index.js");
  server = createServer((q, r) => {
    if (q.url === "/client.js") r.setHeader("Content-Type", "text/javascript").end(module);
    else if (q.url === "/freeze") onFreeze(r);
    else r.setHeader("Content-Type", "text/html").end('<!doctype html><title>t</title><script type="module">window.parley = await import("/client.js")</script>');
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  origin = `http://127.0.0.1:${(server.address() as { port: number }).port}`;
  dir = mkdtempSync(tmpdir() + "/parley-js-");
  context = await chromium.launchPersistentContext(dir, launchOptions());
  context.setDefaultTimeout(late);
});

after(async () => {
  await context.close();
  server.close();
  rmSync(dir, { recursive: true, force: true });
});

async function tab(): Promise<Page> {
  const page = await context.newPage();
  page.on("pageerror", (e) => console.error("in the page:", e));
  await page.goto(origin);
  await page.waitForFunction(() => (window as unknown as Window).parley);
  return page;
}

/** Opens a client in a tab. */
async function open(page: Page, fake: Fake, options: Partial<Options> = {}): Promise<void> {
  await page.evaluate(async ([url, token, options]) => {
    const w = window as unknown as Window;
    w.c = await w.parley.Client.open({ url, token: () => token, ...options });
    w.events = [];
    for (const n of ["messages", "amended", "draft", "trouble", "leader", "stopped", "gone"] as const) w.c.on(n, (e) => w.events.push(e));
  }, [fake.url, tokenOf("ann"), options] as const);
}

const send = (page: Page, text: string): Promise<void> => page.evaluate(async ([id, text]) => void (await (window as unknown as Window).c.send(id, text)), [room(), text] as const);
const drafts = (page: Page): Promise<string[]> => page.evaluate((id) => (window as unknown as Window).c.drafts(id).map((d) => `${d.text} ${d.status}`), room());
const leads = (page: Page): Promise<boolean> => page.evaluate(() => (window as unknown as Window).c.leader);
const status = (page: Page): Promise<string> => page.evaluate(() => (window as unknown as Window).c.connection.status);
const told = (page: Page): Promise<(string | undefined)[]> =>
  page.evaluate(() => (window as unknown as Window).events.flatMap((e) => (e.type === "messages" ? e.items.map((i) => (i.type === "message" ? i.text : "")) : [])));
const count = (page: Page, type: string): Promise<number> => page.evaluate((type) => (window as unknown as Window).events.filter((e) => e.type === type).length, type);

async function welcome(fake: Fake, w: Parameters<FakeConnection["welcome"]>[0] = {}, states = [state()]): Promise<FakeConnection> {
  const s = await fake.accept();
  s.states = states;
  s.auto.profiles = true; // a client with a durable store fetches the names of senders
  s.welcome(w);
  return s;
}

/** Runs a test with a server and tabs, which it closes. */
function inTabs(n: number, run: (fake: Fake, ...tabs: Page[]) => Promise<void>): () => Promise<void> {
  return async () => {
    const fake = await Fake.listen();
    const tabs: Page[] = [];
    for (let i = 0; i < n; i++) tabs.push(await tab());
    try {
      await run(fake, ...tabs);
    } finally {
      for (const page of context.pages()) if (page.url().startsWith(origin)) await page.close();
      await fake.stop();
    }
  };
}

test("drafts and messages survive the page, and are there before any connection", inTabs(1, async (fake, page) => {
  strictTest();
  await open(page, fake);
  const s = await welcome(fake);
  s.say({ message: message(1, { text: "<b>hi</b>" }) });
  await eventually(() => told(page), ["<b>hi</b>"], "told");
  await send(page, "one");
  await send(page, "two");
  const [one] = await s.sends(2);
  const device = s.device;
  s.reply(one!, sent(2));
  await eventually(() => drafts(page), ["two queued"], "sent");
  await page.close();

  const again = await tab();
  await open(again, fake);
  assert.deepEqual(await drafts(again), ["two queued"]);
  assert.equal(await again.evaluate(() => (window as unknown as Window).c.conversations()[0]!.preview!.text), "one");
  const held = await again.evaluate(async (id) => (await (window as unknown as Window).c.messages(id)).items.map((i) => (i.type === "message" ? i.text : "")), room());
  assert.deepEqual(held, ["<b>hi</b>", "one"]);
  const s2 = await welcome(fake, { stream: 9n }, [state({ last: 2, version: 3, ordinal: 2, own: 1 })]);
  assert.equal(s2.device, device);
  const [two] = await s2.sends(1);
  assert.deepEqual([two!.send!.stream, ...textsOf([two!])], [7n, "2 two"]);
}));

test("tabs share one session: both show the same, and both send", inTabs(2, async (fake, a, b) => {
  await open(a, fake);
  const s = await welcome(fake);
  await open(b, fake);
  assert.deepEqual([await leads(a), await leads(b)], [true, false]);
  s.say({ message: message(1) });
  for (const page of [a, b]) await eventually(() => told(page), ["m1"], "told");
  await send(b, "from b");
  const [r] = await s.sends(1);
  for (const page of [a, b]) assert.deepEqual(await drafts(page), ["from b queued"]);
  s.reply(r!, sent(2));
  for (const page of [a, b]) {
    await eventually(() => told(page), ["m1", "from b"], "told");
    assert.deepEqual(await drafts(page), []);
    assert.equal(await status(page), "online");
  }
  // What each watches is joined; a tab that goes takes its part along.
  s.auto.watch = false;
  await a.evaluate((id) => (window as unknown as Window).c.watch([id]), room());
  s.reply(await s.request(), { presences: {} });
  await b.evaluate((id) => (window as unknown as Window).c.watch([id]), room(2));
  const both = await s.request();
  assert.equal(both.watch!.conversations.length, 2);
  await b.close();
  assert.equal((await s.request()).watch!.conversations.length, 1);
  assert.equal(fake.connections, 1);
}));

test("messages that are changed are so in all tabs, and in the database", inTabs(2, async (fake, a, b) => {
  await open(a, fake);
  const s = await welcome(fake);
  await open(b, fake);
  const held = (page: Page) => page.evaluate(async (id) => {
    const { items } = await (window as unknown as Window).c.messages(id);
    return items.map((i) => (i.type === "withheld" ? `${i.from}-${i.to}` : i.deleted ? "deleted" : [i.text, ...i.reactions.map((r) => r.emoji)].join(" ")));
  }, room());
  const conversation = fromHex(room());
  s.say(...[1, 2, 3, 4].map((seq) => ({ message: message(seq) })));
  for (const page of [a, b]) await eventually(() => told(page), ["m1", "m2", "m3", "m4"], "told");
  s.say({ amendment: { conversation, seq: 1, version: 10, by: "bob", editedAt: 1, body: { text: "new" } } }, { amendment: { conversation, seq: 2, version: 11, by: "bob", deleted: true } });
  s.say({ amendment: { conversation, seq: 1, version: 12, by: "bob", editedAt: 1, reactions: [{ emoji: "👍", count: 1, users: ["bob"] }] } });
  for (const page of [a, b]) {
    await eventually(() => held(page), ["new 👍", "deleted", "m3", "m4"], "changed");
    await eventually(async () => (await count(page, "amended")) > 0, true, "told");
  }
  await b.evaluate((id) => (window as unknown as Window).c.markRead(id), room());
  const hidden = b.evaluate((id) => (window as unknown as Window).c.deleteForMe(id, { from: 3, to: 4 }), room());
  s.reply(await s.request(), { done: {} });
  await hidden;
  for (const page of [a, b]) assert.deepEqual(await held(page), ["new 👍", "deleted", "3-4"]);
  await a.close();
  await b.close();
  const again = await tab();
  await open(again, fake);
  assert.deepEqual(await held(again), ["new 👍", "deleted", "3-4"]);
}));

test("when the tab that leads is closed, another takes over with all drafts", inTabs(3, async (fake, a, b, c) => {
  strictTest();
  for (const page of [a, b, c]) await open(page, fake);
  const s = await welcome(fake);
  await eventually(() => status(c), "online", "online");
  await send(a, "one");
  await send(b, "two");
  await s.sends(2);
  await a.close();
  const s2 = await welcome(fake);
  assert.deepEqual(textsOf(await s2.sends(2)), ["1 one", "2 two"]);
  assert.equal(s2.device, s.device);
  const leader = (await leads(b)) ? b : c;
  const other = leader === b ? c : b;
  assert.equal(await leads(other), false);
  assert.deepEqual(await drafts(other), ["one queued", "two queued"]);
  await send(other, "three");
  assert.deepEqual(textsOf(await s2.sends(1)), ["3 three"]);
  // A close in good order does the same.
  await leader.evaluate(() => void (window as unknown as Window).c.close());
  const s3 = await welcome(fake);
  assert.deepEqual(textsOf(await s3.sends(3)), ["1 one", "2 two", "3 three"]);
  await eventually(() => leads(other), true, "leads");
}));

test("tabs that were opened as another device are one, whichever leads", inTabs(2, async (fake, a, b) => {
  await open(a, fake, { newDevice: true });
  const s = await welcome(fake);
  await open(b, fake, { newDevice: true });
  await a.close();
  assert.equal((await welcome(fake)).device, s.device);
}));

test("a send into a tab that is going is kept, once", inTabs(2, async (fake, a, b) => {
  strictTest();
  await open(a, fake);
  const s = await welcome(fake);
  await open(b, fake);
  const sending = b.evaluate(async (id) => {
    const w = window as unknown as Window;
    return Promise.all(Array.from({ length: 50 }, async (_, i) => {
      await new Promise((resolve) => setTimeout(resolve, i * 4));
      return (await w.c.send(id, String(i))).id;
    }));
  }, room());
  await sleep(60);
  await a.close({ runBeforeUnload: false });
  const s2 = await welcome(fake);
  const ids = await sending;
  assert.equal(new Set(ids).size, 50);
  const got = textsOf(await s2.sends(50)).map((t) => t.split(" "));
  assert.deepEqual(got.map(([n]) => Number(n)), Array.from({ length: 50 }, (_, i) => i + 1));
  assert.deepEqual(new Set(got.map(([, t]) => t)).size, 50);
  await s2.silent(100);
  void s;
}));

test("a tab that is frozen loses the lead, and does no harm when it wakes", inTabs(2, async (fake, a, b) => {
  strictTest();
  await open(a, fake);
  const s = await welcome(fake);
  await open(b, fake);
  await eventually(() => status(a), "online"); // a tab that freezes in a transaction blocks the database for a minute
  const freezing = new Promise<ServerResponse>((resolve) => (onFreeze = resolve));
  const frozen = a.evaluate(() => {
    const w = window as unknown as Window;
    void w.c.send("0".repeat(31) + "1", "from the frozen");
    // A synchronous request stops the page, and takes no CPU.
    const request = new XMLHttpRequest();
    request.open("GET", "/freeze", false);
    request.send();
  });
  const freeze = await freezing;
  await send(b, "one"); // taken over from, after a while in which the leader says nothing
  assert.equal(await leads(b), true);
  const s2 = await welcome(fake);
  assert.deepEqual(textsOf(await s2.sends(1)), ["1 one"]);
  s2.say({ message: message(1) });
  freeze.end();
  await frozen;
  await eventually(() => leads(a), false, "stepped down");
  await eventually(async () => (await drafts(a)).sort().join(), "from the frozen queued,one queued", "follows");
  assert.deepEqual(textsOf(await s2.sends(1)), ["2 from the frozen"]);
  await eventually(() => told(b), ["m1"], "told");
  assert.equal(await status(a), "online");
  assert.equal(fake.connections, 2);
  void s;
}));

test("a call that the tab that leads can not answer any more is answered by the next", inTabs(2, async (fake, a, b) => {
  await open(a, fake);
  const s = await welcome(fake);
  await open(b, fake);
  const devices = b.evaluate(async () => (await (window as unknown as Window).c.devices()).length);
  assert.ok((await s.request()).devices);
  await a.evaluate(() => (window as unknown as Window).c.close());
  const s2 = await welcome(fake);
  s2.reply(await s2.request(), { devices: { devices: [{ name: "one" }] } });
  assert.equal(await devices, 1);
}));

test("what a tab says that does not lead changes nothing, and a value of a framework can be asked with", inTabs(2, async (fake, a, b) => {
  await open(a, fake);
  const s = await welcome(fake);
  await open(b, fake);
  await eventually(() => status(b), "online", "online");
  const got = await b.evaluate(async ([name, id]) => {
    const w = window as unknown as Window;
    const channel = new BroadcastChannel(name!);
    channel.postMessage({ kind: "patch", from: "one that woke up", patch: { connection: { status: "offline" } } });
    await new Promise((resolve) => setTimeout(resolve, 100));
    channel.close();
    w.c.previews(new Proxy([id!], {}));
    return [w.c.connection.status, (await w.c.history(id!, new Proxy({ limit: 5 }, {}))).items.length];
  }, [`parley ${new URL(fake.url).host} ann`, room()]);
  assert.deepEqual(got, ["online", 0]);
  void s;
}));

test("a store that somebody else loaded is loaded again", inTabs(1, async (fake, page) => {
  await open(page, fake);
  const s = await welcome(fake);
  await send(page, "one");
  await s.sends(1);
  await page.evaluate((name) => new (window as unknown as Window).parley.IndexedDBStore(name).load(), `parley ${new URL(fake.url).host} ann`);
  s.say({ message: message(1) });
  const s2 = await welcome(fake);
  assert.deepEqual(textsOf(await s2.sends(1)), ["1 one"]);
  assert.equal(await count(page, "stopped"), 0);
}));

test("storage that was cleared: a new device and a new stream", inTabs(1, async (fake, page) => {
  await open(page, fake);
  const s = await welcome(fake);
  await send(page, "one");
  const [one] = await s.sends(1);
  assert.equal(one!.send!.stream, 7n);
  await page.close();
  const other = await tab();
  await clear(other);
  await open(other, fake);
  assert.deepEqual(await drafts(other), []);
  const s2 = await welcome(fake, { stream: 8n }, [state({ last: 1, version: 2 })]);
  assert.notEqual(s2.device, s.device);
  await send(other, "two");
  const r = (await s2.sendOf())!;
  assert.deepEqual([r.send!.stream, ...textsOf([r])], [8n, "1 two"]);
}));

test("storage that is cleared under the client: it says so, loses nothing, and sends nothing twice", inTabs(1, async (fake, page) => {
  strictTest();
  await open(page, fake);
  const s = await welcome(fake);
  await send(page, "one");
  await s.sends(1);
  await clear(page);
  await send(page, "two");
  assert.equal(await count(page, "trouble"), 1);
  assert.deepEqual(textsOf(await s.sends(1)), ["2 two"]);
  await page.close();
  const again = await tab();
  await open(again, fake);
  assert.deepEqual(await drafts(again), ["one queued", "two queued"]);
  const s2 = await welcome(fake, { stream: 8n });
  const rs = await s2.sends(2);
  assert.deepEqual([rs[0]!.send!.stream, ...textsOf(rs)], [7n, "1 one", "2 two"]);
}));

test("storage that is cleared again and again, while the client writes", inTabs(1, async (fake, page) => {
  strictTest();
  await open(page, fake);
  const s = await welcome(fake);
  const cdp = await context.newCDPSession(page);
  for (let i = 1; i <= 60; i++) {
    // Every third send races with one clearing. Clearing on a timer would leave a slow machine no time to write.
    const clearing = i % 3 === 0 && sleep(i % 7).then(() => cdp.send("Storage.clearDataForOrigin", { origin, storageTypes: "indexeddb" }));
    await Promise.all([send(page, String(i)), clearing]);
    assert.deepEqual(textsOf(await s.sends(1)), [`${i} ${i}`]);
  }
  assert.equal((await drafts(page)).length, 60);
}));

test("a browser that aborts eight transactions in a row does not stop the client", inTabs(1, async (fake, page) => {
  await open(page, fake);
  const s = await welcome(fake);
  await page.evaluate(() => {
    const transaction = IDBDatabase.prototype.transaction;
    let left = 8;
    IDBDatabase.prototype.transaction = function (...args) {
      const tx = transaction.apply(this, args);
      if (left-- > 0) tx.objectStore("meta").count().onsuccess = () => tx.abort();
      return tx;
    };
  });
  await send(page, "one");
  assert.deepEqual(textsOf(await s.sends(1)), ["1 one"]);
  assert.equal(await count(page, "stopped"), 0);
}));

/** Makes every write to IndexedDB fail with an error of this name, until the page is closed. */
const breakWrites = (page: Page, name: string): Promise<void> => page.evaluate((name) => {
  IDBObjectStore.prototype.put = () => {
    throw new DOMException("refused", name);
  };
}, name);
const durable = (page: Page): Promise<boolean> => page.evaluate(() => (window as unknown as Window).c.durable);
const numbered = (rs: Awaited<ReturnType<FakeConnection["sends"]>>): string[] => rs.map((r) => `${r.send!.stream}/${textsOf([r])[0]}`);

for (const name of ["QuotaExceededError", "UnknownError"]) {
  test(`after a ${name} the tabs go on in memory, and no number is used twice`, inTabs(2, async (fake, page, other) => {
    strictTest();
    await open(page, fake);
    const s = await welcome(fake);
    await open(other, fake);
    await eventually(() => status(page), "online", "online");
    await send(page, "stored");
    await s.sends(1);
    await breakWrites(page, name);
    await send(other, "in memory");
    assert.deepEqual([await durable(page), await durable(other), await count(other, "trouble")], [false, false, 1]);
    const s2 = await welcome(fake, { stream: 8n });
    assert.equal(s2.device, s.device);
    const first = await s2.sends(1);
    s2.reply(first[0]!, sent(1));
    assert.deepEqual(numbered([...first, ...await s2.sends(1)]), ["7/1 stored", "8/1 in memory"]);
    await other.close();
    await page.close();

    const again = await tab();
    await open(again, fake);
    const s3 = await welcome(fake, { stream: 9n });
    await send(again, "later");
    assert.deepEqual(numbered(await s3.sends(2)), ["7/1 stored", "7/2 later"]);
    assert.equal(await durable(again), true);
  }));
}

test("a stored draft without a number is sent once, when the store works again", inTabs(1, async (fake, page) => {
  strictTest();
  await open(page, fake);
  await send(page, "written offline");
  await breakWrites(page, "QuotaExceededError");
  const s = await welcome(fake, {}, [state(), state({ n: 2 })]);
  await eventually(() => durable(page), false, "in memory");
  const s2 = await welcome(fake, { stream: 8n }, [state(), state({ n: 2 })]);
  await page.evaluate((id) => (window as unknown as Window).c.send(id, "elsewhere").then(() => {}), room(2));
  assert.deepEqual(numbered(await s2.sends(1)), ["8/1 elsewhere"]);
  await Promise.all([s.silent(50), s2.silent(50)]);
  assert.deepEqual(await drafts(page), ["written offline queued"]);
  await page.close();
  const again = await tab();
  await open(again, fake);
  assert.deepEqual(numbered(await (await welcome(fake, { stream: 9n })).sends(1)), ["9/1 written offline"]);
}));

test("in a browser that is full at the start, a stored draft with a file does not fail", inTabs(2, async (fake, first, page) => {
  await first.evaluate(async ([url, token, id]) => {
    const { Client } = (window as unknown as Window).parley;
    class Unanswered { close(): void {} }
    const c = await Client.open({ url, token: () => token, webSocket: Unanswered as never });
    await c.sendFile(id, new File(["abc"], "a.txt", { type: "text/plain" }));
  }, [fake.url, tokenOf("ann"), room()] as const);
  await first.close();
  await page.evaluate(() => {
    IDBObjectStore.prototype.put = function (this: IDBObjectStore) {
      Object.defineProperty(this.transaction, "error", { value: new DOMException("full", "QuotaExceededError") }).abort();
    } as never;
  });
  await open(page, fake);
  await welcome(fake, {}, [state(), state({ n: 2 })]);
  const s2 = await welcome(fake, { stream: 8n }, [state(), state({ n: 2 })]);
  await eventually(() => status(page), "online", "online");
  await page.evaluate((id) => (window as unknown as Window).c.send(id, "elsewhere").then(() => {}), room(2));
  assert.deepEqual(numbered(await s2.sends(1)), ["8/1 elsewhere"]);
  assert.match((await drafts(page)).join(), / queued$/);
}));

test("a write that never starts is given up, and is not in the database later", inTabs(1, async (fake, page) => {
  await open(page, fake);
  await welcome(fake);
  await eventually(() => status(page), "online", "online");
  await page.evaluate(async (name) => {
    const request = indexedDB.open(name);
    await new Promise((resolve) => (request.onsuccess = resolve));
    const meta = request.result.transaction("meta", "readwrite").objectStore("meta");
    const hold = () => (window as unknown as Window).c.durable && (meta.get("epoch").onsuccess = hold);
    hold();
    const interval = setInterval;
    Object.assign(window, { setInterval: (run: () => void, ms = 0) => interval(run, ms / 50) });
    void (window as unknown as Window).c.send("1".padStart(32, "0"), "in memory");
  }, `parley ${new URL(fake.url).host} ann`);
  await eventually(() => durable(page), false, "in memory");
  assert.deepEqual(numbered(await (await welcome(fake, { stream: 8n })).sends(1)), ["8/1 in memory"]);
  await page.close();
  const again = await tab();
  await open(again, fake);
  assert.deepEqual([await durable(again), await drafts(again)], [true, []]);
}));

for (const [name, method] of [["a lock that is never granted", "request"], ["locks that never answer", "query"]] as const) {
  test(`with ${name}, the device is in memory`, inTabs(1, async (fake, page) => {
    await page.evaluate((method) => {
      Object.assign(navigator.locks, { [method]: () => new Promise(() => {}) });
      const [now, timeout, interval] = [performance.now.bind(performance), setTimeout, setInterval];
      const fast = (start: typeof setTimeout | typeof setInterval) => (run: () => void, ms = 0) => start(run, ms / 20);
      Object.assign(performance, { now: () => now() * 20 });
      Object.assign(window, { setTimeout: fast(timeout), setInterval: fast(interval) });
    }, method);
    await page.evaluate(([url, token]) => {
      const w = window as unknown as Window;
      void w.parley.Client.open({ url, token: () => token }).then((c) => (w.c = c));
    }, [fake.url, tokenOf("ann")] as const);
    await eventually(() => page.evaluate(() => (window as unknown as Partial<Window>).c?.durable), false, "open");
  }));
}

test("a full browser that is offline refuses to send, and says so", inTabs(1, async (fake, page) => {
  await page.evaluate(() => Object.defineProperty(navigator, "onLine", { value: false }));
  await clear(page);
  const cdp = await context.newCDPSession(page);
  await cdp.send("Storage.overrideQuotaForOrigin", { origin, quotaSize: 4_000_000 });
  await open(page, fake);
  await welcome(fake, { bodyMax: 1 << 24 });
  await eventually(() => status(page), "online", "online");
  const code = await page.evaluate(async (id) => {
    const w = window as unknown as Window;
    for (let i = 0; i < 20; i++) {
      try {
        await w.c.send(id, { kind: "image", data: new Uint8Array(500_000).map(() => Math.random() * 256) });
      } catch (e) {
        return `${(e as Error).name} ${(e as { code: string }).code}`;
      }
    }
    return "all were taken";
  }, room());
  await cdp.send("Storage.overrideQuotaForOrigin", { origin });
  assert.equal(code, "StoreError store_full");
  assert.ok((await count(page, "trouble")) > 0);
  assert.notEqual(await status(page), "stopped");
  assert.ok((await drafts(page)).length > 0);
}));

test("erase closes every tab's client, and leaves nothing", inTabs(2, async (fake, a, b) => {
  await open(a, fake);
  const s = await welcome(fake);
  await open(b, fake);
  await send(a, "one");
  await s.sends(1);
  await b.evaluate(() => (window as unknown as Window).c.erase());
  await eventually(() => count(a, "stopped"), 1, "stopped");
  s.say({ message: message(1) });
  await sleep(200); // what the tab that led heard since is not kept either
  const there = await a.evaluate(async () => (await indexedDB.databases()).map((d) => d.name!));
  assert.ok(!there.includes(`parley ${new URL(fake.url).host} ann`), String(there));
  await open(a, fake);
  const s2 = await welcome(fake);
  assert.notEqual(s2.device, s.device);
}));

test("a client that has stopped erases in the other tabs, too", inTabs(2, async (fake, a, b) => {
  await open(b, fake);
  await b.evaluate(() => (window as unknown as Window).c.close());
  await open(a, fake);
  await b.evaluate(() => (window as unknown as Window).c.erase());
  const erased = () => a.evaluate(() => (window as unknown as Window).events.some((e) => e.type === "stopped" && e.error.code === "erased"));
  await eventually(erased, true, "stopped");
}));

test("a device that can not be opened can be erased", inTabs(1, async (fake, page) => {
  const code = await page.evaluate(async ([url, token, name]) => {
    const { Client } = (window as unknown as Window).parley;
    await new Promise<void>((resolve) => {
      const r = indexedDB.open(name, 99); // is of a version that is not known yet
      r.onsuccess = () => {
        r.result.close();
        resolve();
      };
    });
    const options = { url, token: () => token };
    const code = await Client.open(options).then(() => "opened", (e: { code: string }) => e.code);
    await Client.erase(options);
    return code;
  }, [fake.url, tokenOf("ann"), `parley ${new URL(fake.url).host} ann`] as const);
  assert.equal(code, "store_broken");
  await open(page, fake);
  await welcome(fake);
  await eventually(() => status(page), "online", "online");
}));

test("without locks each tab is a device of its own, in memory", inTabs(1, async (fake, page) => {
  await page.evaluate(() => Object.defineProperty(navigator, "locks", { value: undefined }));
  await open(page, fake);
  await welcome(fake);
  assert.deepEqual(await page.evaluate(() => [(window as unknown as Window).c.durable, (window as unknown as Window).c.leader]), [false, true]);
}));

test("10,000 conversations open at once", inTabs(1, async (fake, page) => {
  await open(page, fake);
  const s = await fake.accept();
  s.auto.sync = false;
  s.welcome();
  for (let n = 0; n < 10_000; n += 200) {
    const r = await s.request();
    s.reply(r, s.page(Array.from({ length: 200 }, (_, i) => state({ n: n + i + 1, title: "x".repeat(30), active: (n + i + 1) * 1e6 })), { more: n < 9_800 }));
  }
  await eventually(() => status(page), "online", "online");
  await page.close();
  const again = await tab();
  await open(again, fake);
  assert.equal(await again.evaluate(() => (window as unknown as Window).c.conversations().length), 10_000);
}));

/** Clears what the origin has stored, as a user would. */
async function clear(page: Page): Promise<void> {
  const cdp = await context.newCDPSession(page);
  await cdp.send("Storage.clearDataForOrigin", { origin, storageTypes: "indexeddb" });
}


test("where IndexedDB is forbidden, the device is in memory, and says so", inTabs(1, async (fake, page) => {
  await page.evaluate(() => {
    IDBFactory.prototype.open = () => {
      throw new DOMException("forbidden", "SecurityError");
    };
  });
  await open(page, fake);
  await welcome(fake);
  await eventually(() => status(page), "online", "online");
  assert.equal(await page.evaluate(() => (window as unknown as Window).c.durable), false);
}));

test("of two that believe to lead, the store hears the later one alone", inTabs(1, async (fake, page) => {
  strictTest();
  const codes = await page.evaluate(async () => {
    const { IndexedDBStore, StoreError } = (window as unknown as Window).parley;
    const [old, later] = [new IndexedDBStore("fence"), new IndexedDBStore("fence")];
    const changes = { conversations: [], lanes: [], drafts: [], dropped: ["x"], gone: [], cut: [], messages: [], amendments: [] };
    const code = (e: unknown) => (e instanceof StoreError ? e.code : String(e));
    await old.load();
    const first = await old.apply(changes).then(() => "taken", code);
    await later.load();
    const all = [first, await old.apply(changes).then(() => "taken", code), await later.apply(changes).then(() => "taken", code)];
    await later.erase();
    return all;
  });
  assert.deepEqual(codes, ["taken", "replaced", "taken"]);
  void fake;
}));

test("a former leader cannot delete its successor's queued files", inTabs(1, async (_fake, page) => {
  const outcome = await page.evaluate(async () => {
    const { IndexedDBStore } = (window as unknown as Window).parley;
    const [former, leader] = [new IndexedDBStore("side records"), new IndexedDBStore("side records")];
    await former.load();
    await leader.load();
    await leader.sideRecords.write(new Map([["file/1", new Uint8Array(1)]]));
    const code = await former.sideRecords.write(new Map([["file/1", undefined]])).catch((e: { code: string }) => e.code);
    return [code, await leader.sideRecords.keys("file/")];
  });
  assert.deepEqual(outcome, ["replaced", ["file/1"]]);
}));
