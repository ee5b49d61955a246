// Rooms: what a viewer asks and keeps, and drafts that expire, against a scripted server.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { MemoryStore, type Client } from "../src/index.js";
import type { Init } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { Fake, message, pageOf, refuse, room, sent, state, textsOf, type FakeConnection } from "./fake.js";
import { eventually, until } from "./wait.js";

const welcome = { features: ["controls", "rooms"], heartbeatMs: 3_600_000 };

/** The state of a room with 10,000 followers. */
function crowd(last: number, more: Init<wire.State> = {}): Init<wire.State> {
  const controls = { public: true, permissions: [{ permission: wire.PERMISSION_SEND, role: wire.ROLE_MEMBER }] };
  const counts = { last, ordinal: last, read: last, readOrdinal: last, version: last + 1 };
  const channel = { kind: wire.CONVERSATION_CHANNEL, peer: undefined, members: 10_000, externalId: "final", may: 3 };
  return state({ ...channel, controls, ...counts, ...more });
}

const fromFan = (seq: number, more: Init<wire.Message> = {}) => ({
  message: message(seq, { from: `fan${seq}`, fromName: seq % 2 ? "" : `Fan ${seq}`, ...more }),
});

/** Returns the names of the requests since the last call. A round trip shows that no more are in flight. */
async function requests(c: Client, s: FakeConnection): Promise<string[]> {
  await c.findConversation("nothing");
  const asked = s.seen.splice(0).filter((r) => r.state?.externalId !== "nothing");
  return asked.map((r) => Object.entries(r).find(([name, value]) => name !== "id" && value)![0]);
}

/** Starts a fake server, and stops the clocks that the SDK reads. `pass` moves them. */
function frozen(t: TestContext) {
  const fake = Fake.start(t);
  const date = Date.now();
  const uptime = performance.now();
  let passed = 0;
  t.mock.method(Date, "now", () => date + passed);
  t.mock.method(performance, "now", () => uptime + passed);
  const pass = (s: FakeConnection, ms: number) => {
    passed += ms;
    s.say({ presences: {} }); // any push makes the SDK read its clock
  };
  return { fake, pass };
}

// The room scenario of `parley bench` imitates these requests.
test("a viewer's requests do not grow with the messages or their senders", async (t) => {
  const { fake, pass } = frozen(t);
  const { c, s } = await fake.online([], {}, welcome);
  s.auto.profiles = true;
  const joining = c.joinRoom("final", { visit: true });
  s.reply(await s.request(), { state: crowd(1_000) });
  const timeline = c.timeline((await joining).id);
  c.watch([room()]);
  s.reply(await s.request(), pageOf(951, 1_000, 1_000));
  await eventually(() => timeline.state.to, 1_000);
  await c.markRead(room());
  assert.deepEqual(await requests(c, s), ["sync", "join", "history", "profiles"]);

  for (let seq = 1_001; seq <= 1_020; seq++) {
    s.say(fromFan(seq, { replyTo: seq - 1_000 }));
    await eventually(() => timeline.state.to, seq);
    await c.markRead(room(), seq - 1);
    c.typing(room(), true);
    pass(s, 1_000);
  }
  assert.equal(timeline.state.rows.at(-1)!.senderName, "Fan 1020");
  assert.equal((await c.profiles(["fan1020"]))[0]!.name, "Fan 1020");
  assert.equal(c.conversation(room())!.unread, 1);
  assert.deepEqual(await requests(c, s), ["acknowledge"]);
  pass(s, 30_000);
  await until("the next mark", () => s.seen.length);
  assert.deepEqual(await requests(c, s), ["acknowledge"]);

  s.cut();
  const again = await fake.accept();
  again.states = [crowd(1_150, { read: 1_019, readOrdinal: 1_019 })];
  again.welcome(welcome);
  const newest = await again.request();
  assert.deepEqual([newest.history?.to, newest.history?.backward, newest.history?.limit], [1_150, true, 50]);
  again.reply(newest, pageOf(1_101, 1_150, 1_150));
  await eventually(() => timeline.state.to, 1_150);
  await c.markRead(room());
  assert.deepEqual(await requests(c, again), ["sync", "history"]);

  timeline.close();
  pass(again, 1_000);
  await eventually(() => again.seen[0]?.acknowledge?.marks[0]?.read, 1_150);
});

test("a crowd asks for the state once, after a delay", async (t) => {
  const { fake, pass } = frozen(t);
  const { c, s } = await fake.online([crowd(0)], {}, welcome);
  await requests(c, s);
  for (const [i, type] of [wire.EVENT_FROZEN, wire.EVENT_POLICY, wire.EVENT_PINNED].entries()) {
    s.say(...[1, 2].map((n) => fromFan(2 * i + n, { kind: wire.KIND_SYSTEM, event: { type } })));
    await eventually(() => c.conversation(room())!.last, 2 * i + 2);
    assert.deepEqual(await requests(c, s), []);
    pass(s, 10_000);
    await until("the request", () => s.seen.length);
    assert.deepEqual(await requests(c, s), ["state"]);
  }
});

test("the store keeps the newest messages and those of a timeline that holds still", async (t) => {
  const { fake } = frozen(t);
  const store = new MemoryStore();
  const { c, s } = await fake.online([crowd(0)], { store }, welcome);
  s.auto.profiles = true;
  const timeline = c.timeline(room(), { hold: () => true });
  await eventually(() => timeline.state.loading, false);
  for (let last = 100; last <= 2_000; last += 100) {
    s.say(...Array.from({ length: 100 }, (_, i) => fromFan(last - 99 + i)));
    await eventually(() => c.conversation(room())!.last, last);
  }
  assert.deepEqual([timeline.state.from, timeline.state.to, timeline.state.hasNewer], [1, 200, true]);
  await eventually(async () => (await store.messages(room(), 1, 2_000, 2_000)).length, 400 + 500);
  assert.equal(c.conversation(room())!.unread, 2_000);
});

const slow = (retryAfterMs: number) => refuse(1008, { name: "slow_mode", retryAfterMs });
const failures = (c: Client) => c.drafts(room()).map((d) => d.error?.code);

test("a follower's draft is tried for 30 seconds, and then frees its number", async (t) => {
  const { fake, pass } = frozen(t);
  const { c, s } = await fake.online([crowd(0)], {}, welcome);
  await c.send(room(), "goal");
  for (const wait of [2_000, 29_000]) {
    s.reply(await s.request(), slow(1_000));
    await requests(c, s);
    pass(s, wait);
  }
  await eventually(() => failures(c), ["too_late"]);
  await c.send(room(), "offside");
  const round = await s.sends(1);
  assert.deepEqual(textsOf(round), ["1 offside"]);
  s.reply(round[0]!, slow(60_000));
  await eventually(() => failures(c), ["too_late", "slow_mode"]);
});

for (const [name, role, request, answer, want] of [
  ["that was stored becomes a message", wire.ROLE_MEMBER, "findSent", sent(1), []],
  ["that was not stored fails", wire.ROLE_MEMBER, "findSent", refuse(1006), ["too_late"]],
  ["of an admin is sent again", wire.ROLE_ADMIN, "send", sent(1), []],
] as const) {
  test(`after a lost reply, an old draft ${name}`, async (t) => {
    const { fake, pass } = frozen(t);
    const { c, s } = await fake.online([crowd(0, { role })], {}, welcome);
    await c.send(room(), "goal");
    await s.sends(1);
    pass(s, 31_000);
    s.cut();
    const again = await fake.accept();
    again.states = s.states;
    again.welcome({ ...welcome, stream: 8n });
    await until("the sync", () => again.seen.length > 0 && c.connection.status === "online");
    pass(again, 2_000);
    const r = await again.request();
    assert.ok(r[request]);
    again.reply(r, answer);
    await eventually(() => failures(c), [...want]);
  });
}

test("a read-only token reduces the permissions of stored conversations, until another replaces it", async (t) => {
  const { fake } = frozen(t);
  const { c, s } = await fake.online([crowd(0)], {}, { ...welcome, readOnly: true });
  assert.deepEqual([c.connection.readOnly, c.conversation(room())!.may], [true, ["read"]]);
  s.cut();
  const again = await fake.accept();
  again.states = [crowd(0)];
  again.welcome(welcome);
  await eventually(() => c.conversation(room())!.may, ["read", "send"]);
});

test("with a read-only token, only a follower may leave", async (t) => {
  const may = (1 << wire.PERMISSION_READ) | (1 << wire.PERMISSION_LEAVE);
  const { fake } = frozen(t);
  const { c, s } = await fake.online([crowd(0, { may, role: wire.ROLE_OWNER })], {}, { ...welcome, readOnly: true });
  assert.deepEqual(c.conversation(room())!.may, ["read"]);
  s.cut();
  const again = await fake.accept();
  again.states = [crowd(1, { may, role: wire.ROLE_MEMBER })];
  again.welcome({ ...welcome, readOnly: true });
  await eventually(() => c.conversation(room())!.may, ["read", "leave"]);
});
