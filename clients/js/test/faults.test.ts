// A token function that hangs, a network that blocks WebSockets, and a wrong clock.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test, type TestContext } from "node:test";
import { runInNewContext } from "node:vm";
import { MemoryStore, StoreError, type Changes, type Client, type MessageRecord, type Options } from "../src/index.js";
import * as wire from "../src/wire/schema.js";
import { Fake, message, next, room, sent, sleep, state, tokenOf, withFake } from "./fake.js";
import { until } from "./wait.js";

const hour = 3_600_000;
const ann = tokenOf("ann");
const never = () => new Promise<string>(() => {});
const after = (ms: number, signal?: AbortSignal) =>
  new Promise<string>((resolve, reject) => {
    setTimeout(() => resolve(ann), ms);
    signal?.addEventListener("abort", () => reject(new Error("aborted")));
  });
const wait = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

type Token = (call: number, signal?: AbortSignal) => Promise<string> | string;

/** Cuts a client's connection. Its later tokens come from `token`. */
async function cutOff(fake: Fake, token: Token): Promise<Client> {
  let calls = -1;
  const { c, s } = await fake.online([], { token: (signal?: AbortSignal) => (calls++ < 0 ? ann : token(calls, signal)) });
  s.cut();
  await until("asked", () => calls > 0);
  return c;
}

const tokenFunctions: Record<string, Token> = {
  "hangs once": (call) => (call === 1 ? never() : ann),
  "takes 30 s, and heeds its signal": (_, signal) => after(30_000, signal),
  "takes 30 s, and ignores its signal": () => after(30_000),
  "shows a dialog for 3 minutes, and refuses a second one": (call) => (call === 1 ? after(180_000) : Promise.reject(new Error("busy"))),
};

for (const [name, token] of Object.entries(tokenFunctions)) {
  test(
    `a token function that ${name}: the connection names it, and comes back`,
    withFake(async (fake) => {
      const c = await cutOff(fake, token);
      const { connection } = await next(c, "connection", (e) => e.connection.status === "offline", 11_000);
      assert.deepEqual(connection.error, { code: "token", message: "no token: the token function timed out" });
      (await fake.accept(200_000)).welcome();
      await until("online", () => c.connection.status === "online");
    }),
  );

  test(
    `a token function that ${name}: the client opens`,
    withFake(async (fake) => {
      let calls = 0;
      assert.equal((await fake.open({ token: (signal?: AbortSignal) => token(++calls, signal) })).user, "ann");
    }),
  );
}

test(
  "reconnect asks for a token at once, and a token aborts the call that hangs",
  withFake(async (fake) => {
    let hanging: AbortSignal | undefined;
    const c = await cutOff(fake, (call, signal) => (call === 1 ? ((hanging = signal), never()) : ann));
    c.reconnect();
    await fake.accept(100);
    assert.equal(hanging?.aborted, true);
  }),
);

test(
  "reconnect during a handshake skips the pause after it",
  withFake(async (fake) => {
    const c = await fake.open();
    for (let i = 0; i < 5; i++) (await fake.accept()).cut();
    const s = await fake.accept();
    c.reconnect();
    await sleep(10);
    s.cut();
    await fake.accept(500);
  }),
);

test(
  "a renewal that hangs is asked for again, and does not outlast its session",
  withFake(async (fake) => {
    let calls = 0;
    const { s } = await fake.online([], { token: () => (++calls === 2 ? never() : ann + calls) });
    s.say({ tokenExpiring: { expiresInMs: 60_000 } });
    assert.equal((await fake.accept(11_000)).token, ann + 3);
    await wait(5_000);
    assert.equal(calls, 3);
  }),
);

test(
  "token functions of released apps keep their types and their default values",
  withFake(async (fake) => {
    const withOptions = async (options?: { template: string }) => options?.template ?? ann;
    const inferred: Options["token"] = (signal: AbortSignal) => (signal.aborted ? "" : ann);
    for (const token of [(user = "ann") => tokenOf(user), withOptions, inferred]) assert.equal((await fake.open({ token })).user, "ann");
  }),
);

const parley = "WebSocket upgrade is required\n";

/** What HTTP answers, how the probe's handshake ends, and the code that follows. */
const networks: Record<string, [string | undefined, number | undefined, string]> = {
  "a proxy that blocks the upgrade": [parley, undefined, "websocket_blocked"],
  "the same over HTTP/2": ["WebSocket requires HTTP/1.1\n", undefined, "websocket_blocked"],
  "a server that has just restarted": [parley, 4300, "network"],
  "an overloaded server": ["server has refused handshakes recently\n", undefined, "network"],
  "a rate limit": ["Too Many Requests", undefined, "network"],
  "a proxy without its server": ["<h1>Bad Gateway</h1>", undefined, "network"],
  "a captive portal": ["<h1>Welcome on board</h1>", undefined, "network"],
  "no network": [undefined, undefined, "network"],
};

for (const [name, [answer, closeCode, code]] of Object.entries(networks)) {
  test(
    `${name} is reported as ${code}, after few probes`,
    withFake(async (fake, t) => {
      const probes = t.mock.method(globalThis, "fetch", async () => {
        if (!answer) throw new TypeError("fetch failed");
        return { text: () => Promise.resolve(answer) };
      });
      const original = Object.getOwnPropertyDescriptor(globalThis, "WebSocket") ?? { value: undefined };
      Object.defineProperty(globalThis, "WebSocket", { value: fake.webSocket, configurable: true });
      t.after(() => Object.defineProperty(globalThis, "WebSocket", original));
      const c = await fake.open();
      const codes = new Set<string | undefined>();
      c.on("connection", ({ connection }) => connection.error && codes.add(connection.error.code));
      for (let refused = 0; refused < 10;) {
        const s = await fake.accept(60_000);
        if (s.token === ann) refused++;
        if (s.token !== ann && closeCode) s.close(closeCode);
        else s.cut();
      }
      assert.deepEqual([...codes], [...new Set(["network", code])]);
      assert.equal(probes.mock.callCount(), 1);
      const s = await fake.accept(60_000);
      s.welcome();
      await until("online", () => c.connection.status === "online");
      s.cut();
      assert.equal((await next(c, "connection")).connection.error?.code, "network");
    }),
  );
}

/** Connects a client whose clock is `wrong.by` ahead of the server's. */
async function withClock(fake: Fake, t: TestContext, by: number, store = new MemoryStore()) {
  const server = Date.now.bind(Date);
  const wrong = { by };
  t.mock.method(Date, "now", () => server() + wrong.by);
  const exp = Math.floor(server() / 1000) + 86_400;
  const token = `x.${Buffer.from(JSON.stringify({ sub: "ann", exp })).toString("base64url")}.x`;
  const silenced = state({ kind: wire.CONVERSATION_GROUP, may: 1, mayAfterSilence: 3, silencedUntil: (server() + 20_000) * 1000 });
  const { c, s } = await fake.online([silenced], { store, token: () => token }, { tokenExpiresInMs: exp * 1000 - server() });
  const isRight = (client: Client) => Math.abs(client.serverTime().getTime() - server()) < 1_000;
  return { c, s, wrong, isRight };
}

for (const hours of [2, -2]) {
  test(
    `with a clock that is off by ${hours} hours, a silence ends on time`,
    withFake(async (fake, t) => {
      const { c, isRight } = await withClock(fake, t, hours * hour);
      await wait(15_000);
      assert.ok(c.conversation(room())!.silencedUntil);
      await wait(6_000);
      assert.equal(c.conversation(room())!.silencedUntil, undefined);
      assert.ok(isRight(c));
    }),
  );
}

test(
  "the server's time survives a change of the clock, and a start without a connection",
  withFake(async (fake, t) => {
    const store = new MemoryStore();
    const { c, s, wrong, isRight } = await withClock(fake, t, 2 * hour, store);
    wrong.by = -5 * hour;
    assert.ok(isRight(c));
    s.say({ check: { pushes: 0 } });
    await sleep(10);
    await c.close();
    assert.ok(isRight(await fake.open({ store })));
  }),
);

test(
  "the server's time includes a sleep, in which the monotonic clock stands still",
  withFake(async (fake, t) => {
    const { c, s, wrong } = await withClock(fake, t, 2 * hour);
    const before = c.serverTime().getTime();
    wrong.by += hour;
    s.cut();
    await next(c, "connection");
    assert.equal(Math.round((c.serverTime().getTime() - before) / 60_000), 60);
  }),
);

test(
  "a token that lasts longer than the server can say does not set the clock",
  withFake(async (fake) => {
    const token = `x.${Buffer.from(JSON.stringify({ sub: "ann", exp: 253_402_300_799 })).toString("base64url")}.x`;
    const { c } = await fake.online([], { token: () => token }, { tokenExpiresInMs: 9_223_372_036_854 });
    assert.equal(c.serverTime().getUTCFullYear(), new Date(Date.now()).getUTCFullYear());
  }),
);

class Cleared extends MemoryStore {
  cleared = false;
  override async apply(changes: Changes): Promise<MessageRecord[]> {
    if (!this.cleared) return super.apply(changes);
    this.cleared = false;
    await this.erase();
    throw new StoreError("store_broken", "cleared", undefined, true);
  }
}

test(
  "a store that is written again brings no sent draft back",
  withFake(async (fake) => {
    const store = new Cleared();
    const { c, s } = await fake.online([state()], { store });
    await c.send(room(), "one");
    s.reply((await s.sends(1))[0]!, sent(1));
    await until("sent", () => c.drafts(room()).length === 0);
    store.cleared = true;
    s.say({ message: message(2) });
    await next(c, "trouble");
    await sleep(50);
    assert.deepEqual(c.drafts(room()), []);
  }),
);

test(
  "a read from a store that was cleared does not show its messages as withheld",
  withFake(async (fake) => {
    const store = new Cleared();
    const { c, s } = await fake.online([state()], { store });
    s.say({ message: message(1) });
    await until("stored", async () => (await c.messages(room(), { from: 1, to: 1 })).items.length === 1);
    await store.erase();
    store.cleared = true;
    const { items, holes } = await c.messages(room(), { from: 1, to: 1 });
    assert.deepEqual({ items, holes }, { items: [], holes: [{ from: 1, to: 1 }] });
  }),
);

const guides = ["docs/sdk/react.md", "docs/start/live-stream.md", "examples/react-app/src/main.jsx", "examples/gallery/src/main.jsx"];

for (const path of guides) {
  test(
    `the token function of ${path} names the status of a refusal`,
    withFake(async (fake) => {
      const [source] = /^async function token[^]*?^}/m.exec(readFileSync(`${process.env.PARLEY_JS}../../${path}`, "utf8")) ?? [];
      const fetch = async () => ({ ok: false, status: 401, json: async () => ({ error: "not logged in" }) });
      const token = runInNewContext(`(${source})`, { fetch, location: { search: "" } }) as () => Promise<string>;
      await assert.rejects(fake.open({ token: () => token() }), { code: "token", message: /HTTP 401/ });
    }),
  );
}
