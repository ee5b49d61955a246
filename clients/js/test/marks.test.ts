// Marks go without a request ID, and a later request with an ID confirms them.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Core } from "../src/core/core.js";
import { Pauser } from "../src/host/pauser.js";
import { MemoryStore, type Client, type Options } from "../src/index.js";
import { toHex } from "../src/wire/bytes.js";
import { Fake, message, next, refuse, room, state, type FakeConnection } from "./fake.js";
import { until } from "./wait.js";

const unread = (n: number) => state({ n, last: 50, ordinal: 50, delivered: 50 });
const states = [unread(1), unread(2)];

/** Takes the next request, which must have these read marks by room number, and an ID only if it is confirming. */
async function expectMarks(s: FakeConnection, kind: "unanswered" | "confirming", reads: Record<number, number>) {
  const r = await s.request();
  const got = Object.fromEntries(r.acknowledge?.marks.map((m) => [parseInt(toHex(m.conversation), 16), m.read]) ?? []);
  assert.deepEqual([r.id ? "confirming" : "unanswered", got], [kind, reads]);
  return r;
}

/** Welcomes the next connection. The test answers its marks. */
async function accept(fake: Fake, c: Client, listed = states): Promise<FakeConnection> {
  const s = await fake.accept();
  s.states = listed;
  s.auto.acknowledge = false;
  s.welcome();
  await until("online", () => c.connection.status === "online");
  return s;
}

/** Starts a client that has sent a read mark of 7 in room 1 without an ID. Its clock moves only with `pass`. */
async function reader(t: TestContext, o: Partial<Options> = {}, listed = states) {
  const fake = Fake.start(t);
  let time = performance.now();
  t.mock.method(performance, "now", () => time);
  t.mock.method(Math, "random", () => 0.999); // so that a test sees the client offline before it reconnects by itself
  const c = await fake.open(o);
  const s = await accept(fake, c, listed);
  await c.markRead(room(1), 7);
  await expectMarks(s, "unanswered", { 1: 7 });
  /** Moves the clock, and wakes the client with a message that means nothing. */
  function pass(ms: number, on = s): void {
    time += ms;
    on.say({ done: {} });
  }
  return { fake, c, s, pass };
}

test("marks go without an ID, and the next request repeats those of 10 seconds with one", async (t) => {
  const { c, s, pass } = await reader(t);
  for (let seq = 1; seq < 10; seq++) {
    await c.markRead(room(2), seq);
    pass(1_000);
    await expectMarks(s, "unanswered", { 2: seq });
  }
  pass(1_000);
  await s.silent(20); // age alone sends nothing
  await c.markRead(room(2), 10);
  const r = await expectMarks(s, "confirming", { 1: 7, 2: 10 });
  await c.markRead(room(2), 11); // it waits for the reply
  pass(1_000);
  await s.silent(20);
  s.reply(r, { done: {} });
  await expectMarks(s, "unanswered", { 2: 11 });
});

test("an error without an ID has the marks confirmed, after its retry_after", async (t) => {
  const { c, s, pass } = await reader(t);
  s.say(refuse(2001));
  s.reply(await expectMarks(s, "confirming", { 1: 7 }), refuse(1001, { retryAfterMs: 6_000 }));
  s.say({ state: { ...unread(2), version: 2, title: "after the refusal" } });
  await until("refused", () => c.conversation(room(2))!.title !== "");
  pass(5_999);
  await s.silent(20);
  pass(1);
  await expectMarks(s, "confirming", { 1: 7 });
});

test("unconfirmed marks are sent again after a reconnect, and after a restart", async (t) => {
  const store = new MemoryStore();
  const { fake, c, s, pass } = await reader(t, { store });
  s.cut();
  await until("offline", () => c.connection.status !== "online");
  c.reconnect();
  const again = await accept(fake, c);
  pass(1_000, again);
  await expectMarks(again, "unanswered", { 1: 7 });
  again.cut();
  await until("offline", () => c.connection.status !== "online");
  await c.close();

  const other = Fake.inMemory();
  await expectMarks(await accept(other, await other.open({ store })), "unanswered", { 1: 7 });
  await other.stop();
});

test("close waits until the marks are confirmed", async (t) => {
  const { c, s } = await reader(t);
  const closed = c.close();
  const r = await expectMarks(s, "confirming", { 1: 7 });
  await s.silent(20);
  assert.equal(s.closed, undefined);
  s.reply(r, { done: {} });
  await closed;
});

// The clock stands still in these tests, so a call that waited for its timeout would never end.
test("close does not wait for the confirmation of old marks", async (t) => {
  const { c, s, pass } = await reader(t);
  pass(10_000);
  await c.close();
  await expectMarks(s, "confirming", { 1: 7 });
});

for (const marks of ["old", "recent", "refused", "unsent"]) {
  test(`an offline pause ${marks === "old" ? "does not wait" : "waits"} for ${marks} marks`, async (t) => {
    const started = t.mock.method(Core.prototype, "start");
    const { fake, c, s, pass } = await reader(t);
    const core = started.mock.calls[0]!.this as Core;
    const pauser = new Pauser(false);
    pauser.attach(core);
    pass(marks === "recent" ? 9_999 : 10_000);
    if (marks === "refused") {
      s.say(refuse(2001));
      await expectMarks(s, "confirming", { 1: 7 });
    }
    s.cut();
    await next(c, "connection", () => c.connection.status !== "online"); // a poll could come after the next attempt to connect
    if (marks === "unsent") await c.markRead(room(1), 8);
    const pausing = pauser.pause();
    assert.equal(pauser.asleep, marks === "old");
    pauser.resume();
    await pausing;
    if (marks !== "old") return;
    await expectMarks(await accept(fake, c), "unanswered", { 1: 7 });
  });
}

test("logOut retries refused marks before it withdraws the device", async (t) => {
  const { c, s, pass } = await reader(t);
  const out = c.logOut();
  s.reply(await expectMarks(s, "confirming", { 1: 7 }), refuse(1001));
  s.say({ state: { ...unread(2), version: 2, title: "after the refusal" } });
  await until("refused", () => c.conversation(room(2))!.title !== "");
  pass(2_000);
  const r = await expectMarks(s, "confirming", { 1: 7 });
  await s.silent(50);
  s.reply(r, { done: {} });
  const withdraw = await s.request();
  assert.ok(withdraw.withdrawDevice);
  s.reply(withdraw, { done: {} });
  await out;
});

for (const age of [0, 10_000]) {
  test(`logOut during a reconnect confirms marks that are ${age} ms old`, async (t) => {
    const online = t.mock.method(Core.prototype, "online");
    const { fake, c, s, pass } = await reader(t);
    pass(age);
    s.cut();
    await until("offline", () => c.connection.status !== "online");
    const out = c.logOut();
    await until("the logout waits", () => online.mock.callCount() > 0);
    c.reconnect();
    const lost = await accept(fake, c);
    await expectMarks(lost, "confirming", { 1: 7 });
    lost.cut();
    await until("offline", () => c.connection.status !== "online");
    c.reconnect();
    const again = await accept(fake, c);
    again.reply(await expectMarks(again, "confirming", { 1: 7 }), { done: {} });
    const withdraw = await again.request();
    assert.ok(withdraw.withdrawDevice);
    again.reply(withdraw, { done: {} });
    await out;
  });
}

test("an offline logOut with marks fails after one wait for a connection", async (t) => {
  const online = t.mock.method(Core.prototype, "online");
  const { c, s, pass } = await reader(t);
  s.cut();
  await until("offline", () => c.connection.status !== "online");
  const out = c.logOut();
  await until("the logout waits", () => online.mock.callCount() > 0);
  pass(10_000);
  (online.mock.calls[0]!.this as Core).wakeOnline();
  await assert.rejects(out, { code: "network" });
});

test("logOut waits for marks for at most 3 seconds", async (t) => {
  const { c, s, pass } = await reader(t);
  const out = c.logOut();
  await expectMarks(s, "confirming", { 1: 7 });
  pass(3_000);
  s.reply(await s.request(), { done: {} });
  await out;
});

test("markUnread waits for an unconfirmed read mark", async (t) => {
  const { c, s } = await reader(t);
  const marked = c.markUnread(room(1), true);
  s.reply(await expectMarks(s, "confirming", { 1: 7 }), { done: {} });
  const flag = await s.request();
  assert.equal(flag.prefer?.markUnread, true);
  s.reply(flag, { done: {} });
  await marked;
});

/** Acts as the server until `calls` settle, and returns room 1's unread flag. It refuses the first `refusals` flags. */
async function flagAfter(s: FakeConnection, c: Client, calls: Promise<unknown>, refusals = 0): Promise<boolean> {
  let [read, flag] = [0, false];
  const end = calls.then(() => c.pin(room(1), true));
  for (;;) {
    const r = await s.request();
    if (r.prefer?.markUnread !== undefined && refusals-- > 0) {
      s.reply(r, refuse(1001));
      continue;
    }
    for (const m of r.acknowledge?.marks ?? []) if (m.read > read) [read, flag] = [m.read, false];
    flag = r.prefer?.markUnread ?? flag;
    if (r.id) s.reply(r, { done: {} });
    if (r.prefer?.pin) return end.then(() => flag);
  }
}

for (const { order, want, refusals } of [
  { order: [true, false], want: false },
  { order: [true, false, true], want: true },
  { order: [false, true], want: true, refusals: 1 },
  { order: [true, 8], want: false },
  { order: [true, 8, true], want: true },
  { order: [true, 7], want: true }, // the watermark does not advance
]) {
  test(`unread flags and read marks take effect in the order ${order.join(", ")}`, async (t) => {
    const { c, s } = await reader(t);
    const calls = order.map((x) => (typeof x === "number" ? c.markRead(room(1), x) : c.markUnread(room(1), x)));
    assert.equal(await flagAfter(s, c, Promise.all(calls), refusals), want);
  });
}

test("markRead does not wait for an earlier unread flag, and clears it even if it overtakes it", async (t) => {
  const { c, s, pass } = await reader(t);
  const marked = c.markUnread(room(1), true);
  s.reply(await expectMarks(s, "confirming", { 1: 7 }), { done: {} });
  const flag = await s.request();
  await c.markRead(room(1), 8);
  pass(1_000);
  await expectMarks(s, "unanswered", { 1: 8 });
  s.reply(flag, { done: {} });
  const next = marked.then(() => c.pin(room(1), true));
  const cleared = await s.request();
  assert.equal(cleared.prefer?.markUnread, false);
  s.reply(cleared, { done: {} });
  s.reply(await s.request(), { done: {} });
  await next;
});

test("a preference that is retried does not undo a later one", async (t) => {
  const { c, s } = await reader(t);
  const calls = Promise.all([c.pin(room(1), true), c.pin(room(1), false)]);
  s.reply(await s.request(), refuse(1001));
  for (const pin of [true, false]) {
    const request = await s.request();
    assert.equal(request.prefer?.pin, pin);
    s.reply(request, { done: {} });
  }
  await calls;
});

test("a markUnread that fails does not affect the next", async (t) => {
  const { c, s } = await reader(t);
  const failed = assert.rejects(c.markUnread(room(1), false), { code: "not_member" });
  s.reply(await s.request(), refuse(2001));
  await failed;
  assert.equal(await flagAfter(s, c, c.markUnread(room(1), true)), true);
});

test("the user's own delivered mark does not wait for the confirmation", async (t) => {
  const { c, s, pass } = await reader(t);
  s.say({ message: message(51, { n: 2 }) });
  pass(1_000);
  await expectMarks(s, "unanswered", { 2: 0 });
  await until("delivered", () => c.conversation(room(2))!.delivered === 51);
});

test("a full request confirms", async (t) => {
  const rooms = Array.from({ length: 257 }, (_, i) => i + 1);
  const { c, s, pass } = await reader(t, {}, rooms.map(unread));
  for (const n of rooms) await c.markRead(room(n), 7);
  pass(1_000);
  s.reply(await expectMarks(s, "confirming", Object.fromEntries(rooms.slice(0, 256).map((n) => [n, 7]))), { done: {} });
  pass(1_000);
  await expectMarks(s, "unanswered", { 257: 7 });
});

// The server pushes no state to the session that has read to the end.
for (const source of ["a state from before the mark", "the missing messages"]) {
  test(`a read mark beyond a gap clears the counts with ${source}`, async (t) => {
    const fake = Fake.start(t);
    const c = await fake.open();
    const s = await accept(fake, c, [state({ last: 50, ordinal: 50, delivered: 50, mentions: 2 })]);
    s.auto.state = false;
    s.say({ message: message(53) });
    await until("the message after the gap", () => c.conversation(room())?.last === 53);
    await c.markRead(room(), 53);
    if (source === "the missing messages") s.say({ message: message(51) }, { message: message(52) });
    else s.say({ state: state({ last: 53, ordinal: 53, version: 54, delivered: 50, mentions: 2 }) });
    s.say({ message: message(54) });
    await until("the next message", () => c.conversation(room())?.last === 54);
    assert.deepEqual([c.conversation(room())?.unread, c.conversation(room())?.mentions], [1, 0]);
  });
}
