// Drafts behind an upload, and the outbox's count of failures, in simulated time.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { strictTest } from "../../../web/test/strict.mjs";
import { MemoryStore, type Client } from "../src/index.js";
import { room, sent, sleep, state, textsOf, withFake, type FakeConnection } from "./fake.js";
import { until } from "./wait.js";

const shown = (c: Client) => c.drafts(room()).map((d) => `${d.text ?? d.caption}${d.behindUpload ? " waits" : ""}`);

async function grant(s: FakeConnection): Promise<void> {
  const r = await s.request();
  assert.ok(r.upload);
  s.reply(r, { ticket: { media: new Uint8Array(16), url: "/v1/media/ticket" } });
}

/** A server that takes one byte of each piece, in a second. `fails` says which requests it drops. */
function slowServer(t: TestContext, fails: (method: string) => boolean = () => false): { offset: number } {
  const server = { offset: 0 };
  t.mock.method(globalThis, "fetch", async (_: string, { method }: RequestInit) => {
    await sleep(1_000);
    if (method === "PATCH") server.offset++;
    if (fails(method!)) throw new Error("connection reset");
    return new Response(null, { status: 200, headers: { "Upload-Offset": String(server.offset) } });
  });
  return server;
}

/** The fake server sends no heartbeats. */
const quiet = { heartbeatMs: 600_000 };
const file = new Uint8Array(1_000_001);

test(
  "a text says after 5 seconds why it waits, and sendFirst moves it and earlier texts, also for the next start",
  withFake(async (fake, t) => {
    strictTest();
    const [server, store] = [slowServer(t), new MemoryStore()];
    const { c, s } = await fake.online([state()], { store });
    const events: string[] = [];
    c.on("draft", ({ draft }) => draft.behindUpload && events.push(draft.text!));
    await c.sendFile(room(), file, { caption: "file" });
    const [, second] = [await c.send(room(), "one"), await c.send(room(), "two"), await c.send(room(), "three")];
    await grant(s);
    await s.silent(4_000);
    assert.deepEqual(shown(c), ["file", "one", "two", "three"]);
    await s.silent(3_000);
    assert.deepEqual(events, ["one", "two", "three"]);
    await c.sendFirst(second);
    assert.deepEqual(shown(c), ["one", "two", "file", "three waits"]);
    assert.deepEqual(textsOf(await s.sends(2)), ["1 one", "2 two"]);
    await c.close();

    const next = await fake.online([state()], { store }, { stream: 8n });
    const again = await next.s.sends(2);
    assert.deepEqual(textsOf(again), ["1 one", "2 two"]);
    again.forEach((r, i) => next.s.reply(r, sent(i + 1)));
    await sleep(2_000);
    server.offset = file.length - 1;
    const [withFile] = await next.s.sends(1);
    next.s.reply(withFile!, sent(3));
    assert.deepEqual([withFile!.send!.number, withFile!.send!.media.length, textsOf(await next.s.sends(1))], [3, 1, ["4 three"]]);
  }),
);

test(
  "a text goes first by itself after 5 minutes with a connection",
  withFake(async (fake, t) => {
    strictTest();
    slowServer(t);
    const { c, s } = await fake.online([state()], {}, quiet);
    await c.sendFile(room(), file, { caption: "file" });
    await c.send(room(), "text");
    await grant(s);
    await s.silent(200_000);
    s.cut();
    for (const end = Date.now() + 30_000; Date.now() < end;) (await fake.accept(60_000)).cut();
    const next = await fake.accept(60_000);
    next.states = [state()];
    next.welcome(quiet);
    await next.silent(99_000);
    assert.deepEqual(textsOf([await next.request(5_000)]), ["1 text"]);
    assert.deepEqual(shown(c), ["text", "file"]);
  }),
);

test(
  "a text no longer waits for a file that was discarded offline",
  withFake(async (fake, t) => {
    slowServer(t);
    const { c, s } = await fake.online([state()]);
    const draft = await c.sendFile(room(), file);
    await c.send(room(), "text");
    await grant(s);
    await until("it waits", () => shown(c).includes("text waits"));
    s.cut();
    await fake.accept();
    await c.discard(draft);
    assert.deepEqual(shown(c), ["text"]);
  }),
);

test(
  "a plain upload does not continue if encryption began while the device was away",
  withFake(async (fake, t) => {
    let requests = 0;
    const [server, store] = [slowServer(t, () => !++requests), new MemoryStore()];
    const { c, s } = await fake.online([state()], { store });
    await c.sendFile(room(), file);
    await grant(s);
    await until("a piece has arrived", () => server.offset > 0);
    await c.close();
    await sleep(2_000);

    requests = 0;
    const [again, next] = [await fake.open({ store }), await fake.accept()];
    next.auto.sync = false;
    next.welcome();
    const sync = await next.request();
    await sleep(4_000);
    next.reply(sync, next.page([state({ version: 2, encryptedSince: 1 })]));
    await until("the draft fails", () => again.drafts(room())[0]!.error);
    assert.deepEqual([requests, again.drafts(room())[0]!.error!.code], [0, "encrypted"]);
  }),
);

test(
  "failures without progress add up across connections",
  withFake(async (fake, t) => {
    slowServer(t, () => true);
    const { c, s: firstSession } = await fake.online([state()]);
    let s = firstSession;
    await c.sendFile(room(), file);
    await grant(s);
    for (let i = 0; i < 10 && !c.drafts(room())[0]!.error; i++) {
      await sleep(4_000);
      s.cut();
      s = await fake.accept();
      s.states = [state()];
      s.welcome();
    }
    assert.equal(c.drafts(room())[0]!.error?.code, "network");
  }),
);

test(
  "failures with progress do not count",
  withFake(async (fake, t) => {
    const server = slowServer(t, (method) => method === "PATCH");
    const { c, s } = await fake.online([state()], {}, quiet);
    await c.sendFile(room(), file);
    await grant(s);
    await until("30 pieces have failed", () => server.offset > 30, 300_000);
    assert.equal(c.drafts(room())[0]!.status, "queued");
  }),
);

test(
  "drafts that 0.7.0 has stored as failed while they waited for an upload are sent",
  withFake(async (fake, t) => {
    const [server, store] = [slowServer(t), new MemoryStore()];
    const { c, s } = await fake.online([state()], { store });
    await c.sendFile(room(), file, { caption: "file" });
    await c.send(room(), "one");
    await grant(s);
    await s.silent(4_000);
    await c.close();
    const drafts = (await store.load()).drafts.map((d) => ({ ...d, status: "failed" as const, code: -1, name: "unsupported" }));
    assert.ok(drafts.length === 2 && drafts.every((d) => d.waiting));
    await store.apply({ conversations: [], lanes: [], drafts, dropped: [], gone: [], cut: [], messages: [], amendments: [] });

    server.offset = file.length - 1;
    const next = await fake.online([state()], { store }, { stream: 8n });
    const [withFile] = await next.s.sends(1);
    next.s.reply(withFile!, sent(1));
    assert.deepEqual([withFile!.send!.media.length, textsOf(await next.s.sends(1))], [1, ["2 one"]]);
  }),
);
