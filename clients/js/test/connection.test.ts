// Connections: tokens, coming back, going away, silence, and what ends a client for good.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore, ParleyError, StoreError, type Client } from "../src/index.js";
import { ownerOf, storeName } from "../src/owner.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { Fake, message, next, record, room, sent, sleep, state, textsOf, tokenOf, withFake, withRealSocket } from "./fake.js";
import { until } from "./wait.js";

const statuses = (c: Client): string[] => {
  const all: string[] = [];
  c.on("connection", (e) => all.push(e.connection.status));
  return all;
};

test("the token stands among the subprotocols, the device in the URL", withRealSocket(async (fake) => {
  for (const subprotocol of ["proto", "json"] as const) {
    const { c, s } = await fake.online([], { subprotocol, device: { name: "Ann's näme " + "x".repeat(80), platform: "test" } });
    assert.deepEqual(s.protocols, [`parley.v1.${subprotocol}`, `parley.token.${tokenOf("ann")}`]);
    assert.equal(s.device, c.device);
    assert.equal(s.url.searchParams.get("platform"), "test");
    const name = s.url.searchParams.get("name")!;
    assert.ok(name.startsWith("Ann's näme x") && Buffer.byteLength(name) === 64, name);
    assert.ok(!s.url.search.includes("token"));
  }
}));

test("the user is known before there is a connection", withFake(async (fake) => {
  const c = await fake.open();
  assert.equal(c.user, "ann");
  assert.equal(c.durable, false);
  assert.equal(c.leader, true);
}));

/** Checks a pause that began at some time between `since` and now, so a stall cannot fail it. */
function assertPause(retryAt: number, since: number, min: number, max: number): void {
  const now = Date.now();
  assert.ok(retryAt - since >= min && retryAt - now <= max, `a pause of ${retryAt - now} to ${retryAt - since} ms`);
}

test("a lost connection comes back at once, then with pauses that grow", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  s.cut();
  const s2 = await fake.accept();
  const firstCut = Date.now();
  s2.cut(); // before the welcome
  const offline = await next(c, "connection", (e) => e.connection.status === "offline");
  assertPause(offline.connection.retryAt!, firstCut, 500, 1_000);
  assert.equal(offline.connection.error!.code, "network");
  const s3 = await fake.accept();
  const secondCut = Date.now();
  s3.cut();
  const again = await next(c, "connection", (e) => e.connection.status === "offline");
  assertPause(again.connection.retryAt!, secondCut, 1_000, 2_000);
  const s4 = await fake.accept();
  s4.welcome();
  await until("online", () => c.connection.status === "online");
  s4.say({ goingAway: { retryAfterMs: 3_600_000 } });
  await next(c, "connection", (e) => e.connection.status === "offline");
  c.reconnect(); // the user does not want to wait
  await fake.accept();
}));

test("a server that is not there is tried again, and drafts wait", async () => {
  const fake = await Fake.listen();
  await fake.stop();
  const c = await fake.open();
  await next(c, "connection", (e) => e.connection.status === "offline");
  assert.equal((await c.send(room(), "one")).status, "queued");
  await c.close();
});

test("a token that is refused is asked for again; when another is refused too, the client stops", withFake(async (fake) => {
  let asked = 0;
  const c = await fake.open({ token: () => `${tokenOf("ann")}${++asked}` });
  (await fake.accept()).close(4300);
  const s2 = await fake.accept();
  s2.welcome();
  await until("online", () => c.connection.status === "online");
  assert.equal(asked, 2);
  s2.close(4301); // which is its end, and no refusal
  (await fake.accept()).close(4300);
  const s4 = await fake.accept();
  const stopped = next(c, "stopped");
  s4.close(4300);
  assert.equal((await stopped).error.code, "bad_token");
  assert.equal(c.connection.status, "stopped");
  assert.equal(asked, 4);
  await assert.rejects(c.send(room(), "x"), (e) => e instanceof ParleyError && e.code === "bad_token");
}));

test("a token that was refused and is given again is tried again later, until there is another", withFake(async (fake) => {
  let token = tokenOf("ann");
  const c = await fake.open({ token: () => token });
  (await fake.accept()).close(4300);
  for (let i = 0; i < 2; i++) {
    const offline = next(c, "connection", (e) => e.connection.status === "offline");
    (await fake.accept()).close(4300);
    assert.equal((await offline).connection.error!.code, "bad_token");
  }
  token += "2";
  const s = await fake.accept();
  assert.equal(s.token, token);
  s.welcome();
  await until("online", () => c.connection.status === "online");
}));

test("a token that can not be had is tried again later", withFake(async (fake) => {
  let fails = false;
  const c = await fake.open({ token: async () => {
    if (fails) throw new Error("no network");
    return tokenOf("ann");
  } });
  const s = await fake.accept();
  s.welcome();
  await until("online", () => c.connection.status === "online");
  fails = true;
  s.cut();
  const e = await next(c, "connection", (e) => e.connection.status === "offline" && e.connection.error!.code === "token");
  assert.match(e.connection.error!.message, /no network/);
  fails = false;
  (await fake.accept()).welcome();
  await assert.rejects(fake.open({ token: () => Promise.reject(new Error("logged out")) }), (e) => e instanceof ParleyError && e.code === "token");
}));

/** Opens a store with a token function that answers when it is told to. */
function openStalled(fake: Fake, store: MemoryStore) {
  const answers: ((token: string) => void)[] = [];
  const state = { answers, client: undefined as Client | undefined };
  void fake.open({ store, token: () => new Promise((resolve) => answers.push(resolve)) }).then((c) => (state.client = c));
  return state;
}

for (const late of ["ann", "bob"]) {
  test(`a used store opens while the token function hangs, and then gets a late token of ${late}`, withFake(async (fake) => {
    const store = new MemoryStore();
    await (await fake.online([state()], { store })).c.close();
    const opening = openStalled(fake, store);
    await sleep(4_000);
    const c = opening.client;
    assert.ok(c);
    assert.deepEqual([c.user, c.conversations().length, opening.answers.length], ["ann", 1, 1]);
    opening.answers[0]!(tokenOf(late));
    if (late === "ann") (await fake.accept()).welcome();
    await until("the token has its effect", () => c.connection.status === (late === "ann" ? "online" : "stopped"));
    assert.equal(c.connection.error?.code, late === "ann" ? undefined : "other_user");
  }));
}

test("an empty store waits for a late token", withFake(async (fake) => {
  const opening = openStalled(fake, new MemoryStore());
  await sleep(4_000);
  assert.ok(!opening.client);
  opening.answers[0]!(tokenOf("bob"));
  assert.equal((await fake.accept()).token, tokenOf("bob"));
  assert.equal(opening.answers.length, 1);
}));

test("a client is not opened with what names no user", withFake(async (fake) => {
  const store = new MemoryStore();
  for (const given of [undefined, null, "", "undefined", "x.y.z", tokenOf(""), `${tokenOf("ann")} `, { token: tokenOf("ann") }]) {
    await assert.rejects(fake.open({ store, token: () => given as string }), (e) => e instanceof ParleyError && e.code === "token", String(given));
  }
  assert.equal((await store.load()).meta, undefined, "nobody has a store");
  assert.equal(fake.connections, 0);
}));

test("a connection that is refused says where to look", withRealSocket(async (fake) => {
  const c = await fake.open();
  const offline = () => next(c, "connection", (e) => e.connection.status === "offline");
  const refused = offline();
  (await fake.accept()).cut();
  assert.match((await refused).connection.error!.message, /1006 .*url.*--origin/);
  const s = await fake.accept();
  s.welcome();
  await until("online", () => c.connection.status === "online");
  const lost = offline();
  s.cut();
  assert.equal((await lost).connection.error!.message, "connection closed: 1006");
}));

test("a token that is about to expire is replaced, and nothing is lost", withFake(async (fake) => {
  strictTest();
  let asked = 0;
  const { c, s } = await fake.online([state()], { token: () => `${tokenOf("ann")}${++asked}` });
  await c.send(room(), "one");
  const [one] = await s.sends(1);
  s.say({ tokenExpiring: { expiresInMs: 60_000 } });
  await sleep(30);
  await c.send(room(), "two"); // waits for the next session
  await s.silent(30);
  assert.equal(s.closed, undefined, "what is on its way is waited for");
  s.reply(one!, sent(1));
  const s2 = await fake.accept();
  assert.equal(asked, 2);
  assert.ok(s2.token.endsWith("2"));
  s2.states = [state({ last: 1, version: 2 })];
  s2.welcome();
  assert.deepEqual(textsOf(await s2.sends(1)), ["2 two"]);
  await until("closed", () => s.closed !== undefined);
}));

test("a token that is about to expire and is given again is kept until the server ends it", withFake(async (fake) => {
  let asked = 0;
  let token = tokenOf("ann");
  const { s } = await fake.online([], { token: () => (asked++, token) });
  s.say({ tokenExpiring: { expiresInMs: 60_000 } });
  await until("asked", () => asked === 2);
  await sleep(200);
  assert.equal(fake.connections, 1);
  token += "2";
  s.close(4301);
  assert.equal((await fake.accept()).token, token);
}));

test("a device that was shut out stays out, until the app makes another of it", withFake(async (fake) => {
  const store = new MemoryStore();
  const { c, s } = await fake.online([state()], { store });
  await c.send(room(), "one");
  const stopped = next(c, "stopped");
  s.close(4302);
  assert.equal((await stopped).error.code, "revoked");
  const reloaded = await fake.open({ store });
  const s2 = await fake.accept();
  assert.equal(s2.device, s.device);
  const again = next(reloaded, "stopped");
  s2.close(4302);
  assert.equal((await again).error.code, "revoked");
  const another = await fake.open({ store, newDevice: true });
  const s3 = await fake.accept();
  assert.notEqual(s3.device, s.device);
  assert.deepEqual(another.drafts(room()).map((d) => d.text), ["one"]);
  await another.close();
  await fake.open({ store });
  assert.equal((await fake.accept()).device, s3.device);
}));

test("a client that the server finds broken, or replaced, does not come back", withFake(async (fake) => {
  for (const [close, code] of [[4200, "protocol"], [4202, "replaced"]] as const) {
    const { c, s } = await fake.online();
    const stopped = next(c, "stopped");
    s.close(close);
    assert.equal((await stopped).error.code, code);
    const before = fake.connections;
    await sleep(300);
    assert.equal(fake.connections, before);
  }
}));

test("a store belongs to one user", withFake(async (fake) => {
  strictTest();
  const store = new MemoryStore();
  const { c } = await fake.online([], { store });
  await c.close();
  const c2 = await fake.open({ store, token: () => tokenOf("bob") });
  const stopped = next(c2, "stopped");
  (await fake.accept()).welcome({ user: "bob" });
  assert.equal((await stopped).error.code, "other_user");
  assert.ok(new StoreError("other_user", "") instanceof ParleyError);
}));

test("users of two tenants with the same name share no store", withFake(async (fake) => {
  strictTest();
  const name = (user: string, tenant?: number) => storeName("chat.example:443", ownerOf(tokenOf(user, tenant)));
  assert.equal(name("ann"), "parley chat.example:443 ann"); // as ever
  assert.equal(name("ann", 0), name("ann"));
  assert.equal(new Set([name("ann"), name("ann", 1), name("ann", 2), name("1 ann"), name("/1 ann")]).size, 5);

  const store = new MemoryStore();
  const { c } = await fake.online([], { store, token: () => tokenOf("ann", 1) });
  await c.close();
  const same = await fake.online([], { store, token: () => tokenOf("ann", 1) });
  await same.c.close();
  const other = await fake.open({ store, token: () => tokenOf("ann", 2) });
  const stopped = next(other, "stopped");
  (await fake.accept()).welcome();
  assert.equal((await stopped).error.code, "other_user");
}));

test("a conversation is created although its reply is the last of a server that goes away", withFake(async (fake) => {
  const { c, s } = await fake.online([]);
  const created = c.createGroup("Trip", ["bob"]);
  const request = await s.request();
  s.say({ goingAway: { retryAfterMs: 3_600_000 } }, { replyTo: request.id, state: state() });
  assert.equal((await created).id, room());
  assert.ok(c.conversation(room()));
}));

test("a server that goes away is left once it has answered, and left alone as long as it says", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  await c.send(room(), "one");
  const [one] = await s.sends(1);
  s.say({ goingAway: { retryAfterMs: 700 } });
  await sleep(20);
  await c.send(room(), "two");
  s.say({ message: message(5) }); // there is something to read
  await s.silent(50);
  assert.equal(s.closed, undefined, "what is on its way is waited for");
  const at = performance.now();
  s.reply(one!, sent(1));
  const s2 = await fake.accept();
  const waited = performance.now() - at;
  assert.ok(waited >= 650, String(waited));
  assert.notEqual(s.closed, undefined);
  s2.welcome();
  assert.deepEqual(textsOf([await s2.sendOf()]), ["2 two"]);
  s2.say({ goingAway: { retryAfterMs: 2 ** 32 - 1 } }); // longer than a timer can wait
  await assert.rejects(fake.accept(300));
}));

test("a client closes though its app never gives it a token", withFake(async (fake) => {
  const tokens: (Promise<string> | string)[] = [tokenOf("ann"), new Promise(() => {})];
  const c = await fake.open({ token: () => tokens.shift()! });
  const s = await fake.accept();
  s.welcome();
  await until("online", () => c.connection.status === "online");
  s.cut();
  await until("asked", () => tokens.length === 0);
  let closed = false;
  await Promise.all([c.close().then(() => (closed = true)), until("closed", () => closed)]);
}));

test("a server that is silent for two heartbeats is given up", withFake(async (fake) => {
  const { s } = await fake.online([], {}, { heartbeatMs: 2_000 });
  for (let i = 0; i < 10; i++) {
    await sleep(500);
    s.say({ check: { pushes: 0 } });
  }
  assert.equal(fake.connections, 1);
  s.ws.pause();
  await fake.accept();
}));

test("what is not understood ends the connection, not the client", withRealSocket(async (fake) => {
  const { c, s } = await fake.online([state()]);
  s.ws.send(Buffer.from([9, 1, 2]));
  await until("closed", () => s.closed !== undefined);
  assert.equal(s.closed!.code, 4200);
  (await fake.accept()).welcome();
  await until("online", () => c.connection.status === "online");
}));

test("a clock that is wrong by a day does no harm", withFake(async (fake) => {
  const real = Date.now;
  for (const wrong of [-86_400_000, 86_400_000]) {
    Date.now = () => real() + wrong;
    try {
      const { c, s } = await fake.online([state()]);
      const all = statuses(c);
      await c.send(room(), "one");
      const [r] = await s.sends(1);
      s.reply(r!, sent(1));
      s.say({ message: message(2) });
      await until("read", () => c.conversation(room())!.preview?.seq === 2);
      assert.equal(c.conversation(room())!.preview!.at.getTime(), 2_000);
      Date.now = () => real() - wrong; // and jumps
      await sleep(50);
      s.cut();
      (await fake.accept()).welcome();
      await until("online", () => c.connection.status === "online");
      assert.ok(!all.includes("stopped"));
    } finally {
      Date.now = real;
    }
  }
}));

test("calls wait for a connection, survive it, and say when they may have been done", withFake(async (fake) => {
  const c = await fake.open();
  const direct = c.createDirect("bob");
  const added = c.addMembers(room(), ["bob"]);
  const s = await fake.accept();
  s.welcome();
  const rs = [await s.request(), await s.request()];
  assert.deepEqual(rs.map((r) => r.create?.peer ?? r.changeMembers!.add), ["bob", ["bob"]]);
  s.reply(rs[0]!, { error: { code: 1001, name: "overloaded", retryAfterMs: 20 } });
  assert.equal((await s.request()).create!.peer, "bob");
  const interrupted = assert.rejects(added, (e) => e instanceof ParleyError && e.code === "interrupted");
  s.cut();
  await interrupted;
  const s2 = await fake.accept();
  s2.welcome();
  const again = await s2.request();
  s2.reply(again, { state: state() });
  assert.equal((await direct).id, room());
  await s2.silent(30);
  const lost = assert.rejects(c.addMembers(room(), ["bob"]), (e) => e instanceof ParleyError && e.code === "interrupted");
  s2.reply(await s2.request(), { error: { code: 1003, name: "unavailable" } });
  await lost;
  await s2.silent(30);
  const refused = c.rename(room(), "x");
  s2.reply(await s2.request(), { error: { code: 2002, name: "not_allowed", message: "not_allowed: a member" } });
  await assert.rejects(refused, (e) => e instanceof ParleyError && e.code === "not_allowed" && e.message === "not_allowed: a member");
}));

test("events are told in order, and a listener's fault is its own", withFake(async (fake) => {
  const { c, s } = await fake.online([state()]);
  const original = console.error;
  const faults: unknown[] = [];
  console.error = (e) => faults.push(e);
  c.on("messages", () => {
    throw new Error("the app's");
  });
  const events = record(c, "messages");
  const off = c.on("messages", () => assert.fail("it was ended"));
  off();
  s.say({ message: message(1) });
  await until("told", () => events.length === 1);
  console.error = original;
  assert.equal(faults.length, 1);
}));
