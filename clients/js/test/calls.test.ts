// The state of calls, against a scripted server. web/test/calls has the tests with LiveKit.
import assert from "node:assert/strict";
import { test } from "node:test";
import { linkKey } from "../src/call.js";
import { Signals } from "../src/calling/signals.js";
import { SpareFinder } from "../src/calling/spare-finder.js";
import { callsOf } from "../src/calls.js";
import { changesFixedCard } from "../src/encryption/poll-count.js";
import { notificationOf } from "../src/host/notification.js";
import { MemoryStore, type Client, type Message } from "../src/index.js";
import { fromHex } from "../src/wire/bytes.js";
import type { Init } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { message, refuse, room, sleep, state, withFake, type Fake } from "./fake.js";
import { eventually, until } from "./wait.js";

const actions = ["", "start", "join", "decline", "leave", "check"];
const phases = ["", "ringing", "active", "missed", "declined", "ended"];
const card = '{"type":"call","video":true}';
const id = room();

function valueOf(phase: string, follows = 0): Uint8Array {
  const value = Buffer.alloc(34);
  value.set(phase === "moved" ? [5, 3] : [phases.indexOf(phase), 1]);
  value.writeUInt32LE(1e6, 10);
  value.writeUInt32LE(phase === "ended" ? 66e6 : 0, 18);
  value.writeUInt32LE(follows, 26);
  return value;
}

const status = (seq: number, phase: string, ringMs = 0, follows = 0) => ({
  callStatus: { seq, value: valueOf(phase, follows), ringMs, url: "ws://media", token: `token ${seq}` },
});

/** Returns ann's calls, and what the server can do. */
async function scene(fake: Fake, ...features: string[]) {
  const store = new MemoryStore();
  const { c, s } = await fake.online([state()], { store }, { features: ["cards", "calls", ...features] });
  s.auto.profiles = true;
  let [version, last, amended, sent] = [1, 0, 0, 0];
  const taken = new Set<wire.Request>();
  async function take(what: string, is: (q: wire.Request) => unknown) {
    const found = await until(what, () => s.seen.find((q) => !taken.has(q) && is(q)));
    taken.add(found);
    return found;
  }
  const asked = (what: string) => take(what, ({ call }) => call && `${actions[call.action]} ${call.seq}` === what);
  function post(m: Init<wire.Message> = {}) {
    if (m.from === "ann") sent++;
    s.say({ message: message(++last, { card, version: ++version, ...m }) });
  }
  return {
    c,
    s,
    calls: callsOf(c),
    take,
    asked,
    post,
    remove: (seq: number) => s.say({ amendment: { conversation: fromHex(id), seq, version: (amended = ++version), deleted: true } }),
    async reload() {
      await c.close();
      return fake.online([state({ version, amended, last, ordinal: last, own: sent })], { store });
    },
    answer: async (what: string, reply: Init<wire.ServerMessage>) => s.reply(await asked(what), reply),
    async storeCard(follows = 0) {
      const q = await take("a card", ({ send }) => send);
      assert.equal(q.send!.card, follows ? card.replace("}", `,"follows":${follows}}`) : card);
      s.reply(q, { sent: { seq: last + 1, version: version + 1, at: 1 } });
      post({ from: "ann", stream: q.send!.stream, number: q.send!.number, text: q.send!.text });
    },
    annotate(seq: number, phase: string, mine = "") {
      const own = wire.ANNOTATION_CALL_ANSWER;
      const annotations = [
        { type: wire.ANNOTATION_CALL, value: valueOf(phase) },
        { type: own, mine: fromHex(mine), tallies: [{ count: 2, users: ["ann", "bob"] }] },
      ];
      amended = ++version;
      const call = phase === "ringing" || phase === "active" ? seq : 0;
      s.say(
        { amendment: { conversation: fromHex(id), seq, version, annotations, own } },
        { state: state({ version, amended, last, call, ordinal: last, own: sent }) },
      );
    },
  };
}

type Scene = Awaited<ReturnType<typeof scene>>;

const scripted = (name: string, run: (x: Scene) => Promise<void>) =>
  test(
    name,
    withFake(async (fake) => run(await scene(fake))),
  );

async function ring(x: Scene): Promise<void> {
  x.post();
  x.annotate(1, "ringing");
  await x.answer("check 1", status(1, "ringing", 60_000));
  await eventually(() => x.calls.state.incoming, [{ conversation: id, seq: 1, from: "bob", video: true }]);
}

async function talk(x: Scene): Promise<void> {
  await ring(x);
  await Promise.all([x.calls.join(id), x.answer("join 1", status(1, "active"))]);
}

function forbid(x: Scene, change: Init<wire.State>) {
  x.s.say({ state: state({ version: 4, amended: 3, last: 1, call: 1, ...change }) });
  return x.answer("check 1", status(1, "ringing"));
}

const silencers: Record<string, (x: Scene) => unknown> = {
  "another device answers": (x) => x.annotate(1, "active", "0100"),
  "another device declines": (x) => x.annotate(1, "ringing", "0200"),
  "the caller hangs up": (x) => x.annotate(1, "missed"),
  "the message expires": (x) => x.s.say({ expired: { conversation: fromHex(id), version: 4, ranges: [{ from: 1, to: 1 }] } }),
  "the user declines": (x) => Promise.all([x.calls.decline(id), x.answer("decline 1", status(1, "declined"))]),
  "the user blocks the caller": (x) => forbid(x, { blocked: true }),
  "another conversation reports the block": (x) => forbid(x, { conversation: fromHex(room(2)), last: 0, call: 0, blocked: true }),
  "the user is silenced": (x) => forbid(x, { may: 1 }),
  "the user mutes the conversation": (x) => forbid(x, { mutedUntil: 8e15 }),
  "the client closes": (x) => x.c.close(),
};
for (const [name, act] of Object.entries(silencers)) {
  scripted(`the ringing stops when ${name}`, async (x) => {
    await ring(x);
    await act(x);
    await until("silence", () => x.calls.state.incoming.length === 0, 50_000); // before the ring time is over
  });
}

scripted("only the server makes a card ring, and only for its time", async (x) => {
  const rung: number[][] = [];
  x.calls.subscribe(() => rung.push(x.calls.state.incoming.map(({ seq }) => seq)));
  x.post();
  for (const seq of [2, 3]) {
    x.post();
    x.annotate(seq, "ringing");
    await x.answer(`check ${seq}`, status(seq, "ringing", seq === 2 ? 0 : 10));
  }
  await eventually(() => rung, [[3], []]);
});

scripted("an answered call is read, gets a new token after a disconnect, and ends with its duration", async (x) => {
  await talk(x);
  const access = { url: "ws://media", token: "token 1" };
  assert.deepEqual(x.calls.state, { incoming: [], current: { conversation: id, seq: 1, video: true, answered: true, access } });
  await eventually(() => x.c.conversation(id)!.read, 1);
  const renewed = { callStatus: { ...status(1, "active").callStatus, token: "new" } };
  await Promise.all([x.calls.rejoin(), x.answer("check 1", status(1, "active")), x.answer("join 1", renewed)]);
  assert.equal(x.calls.state.current.access.token, "new");
  x.annotate(1, "ended", "0100");
  await eventually(() => x.calls.state, { incoming: [], ended: { conversation: id, status: "ended" } });
  await eventually(() => x.c.conversation(id)!.preview?.call?.duration, 65);
});

scripted("a refused call reports its cause, and sends no message", async (x) => {
  const refusal = refuse(1008, { name: "slow_mode", retryAfterMs: 1 });
  await Promise.all([assert.rejects(x.calls.start(id), { code: "slow_mode" }), x.answer("check 0", refusal)]);
  assert.equal(x.calls.state.ended?.error?.code, "slow_mode");
  assert.ok(!x.s.seen.some((q) => q.send));
  await assert.rejects(x.calls.join(id), { code: "too_late" });
  await assert.rejects(x.calls.start(room(2)), { code: "unknown" });
});

/** During a call, another rings at sequence 2 of a second conversation. */
async function secondCall(x: Scene): Promise<string> {
  await talk(x);
  const conversation = fromHex(room(2));
  x.s.say({ state: state({ conversation }) });
  for (const seq of [1, 2]) x.s.say({ message: message(seq, { conversation, card, version: seq + 1 }) });
  x.s.say({ state: state({ conversation, version: 4, last: 2, call: 2 }) });
  await x.answer("check 2", status(2, "ringing", 60_000));
  return room(2);
}

scripted("a second call that fails keeps the current one", async (x) => {
  const other = await secondCall(x);
  const { current } = x.calls.state;
  const refusal = refuse(1008, { name: "slow_mode", retryAfterMs: 1 });
  const started = assert.rejects(x.calls.start(other), { code: "slow_mode" });
  assert.equal(x.calls.state.current, current);
  await Promise.all([started, x.answer("check 0", refusal)]);
  const joined = assert.rejects(x.calls.join(other), { code: "too_late" });
  await Promise.all([joined, x.answer("join 2", refuse(2010, { name: "too_late" })), x.answer("check 0", { callStatus: {} })]);
  assert.deepEqual(x.calls.state, { incoming: [], current });
  assert.ok(!x.s.seen.some((q) => q.call?.action === wire.CALL_ACTION_LEAVE));
});

scripted("a second call that is accepted ends the first, and begins without video", async (x) => {
  const joined = x.calls.join(await secondCall(x));
  const join = await x.asked("join 2");
  const seen: unknown[] = [];
  x.calls.subscribe(() => seen.push(x.calls.state.current && [x.calls.state.current.seq, x.calls.state.current.video]));
  x.s.reply(join, status(2, "active"));
  await Promise.all([joined, x.answer("leave 1", status(1, "ended"))]);
  assert.deepEqual(seen, [undefined, [0, false], [2, true]]);
});

scripted("hanging up while a second call is answered leaves both", async (x) => {
  void x.calls.join(await secondCall(x));
  const join = await x.asked("join 2");
  const left = x.calls.leave();
  x.s.reply(join, status(2, "active"));
  await Promise.all([left, x.answer("leave 1", status(1, "ended")), x.answer("leave 2", status(2, "ended"))]);
  assert.deepEqual(x.calls.state, { incoming: [] });
});

scripted("the second of two callers joins the first, and deletes their own message", async (x) => {
  const started = x.calls.start(id, { video: true });
  await x.answer("check 0", { callStatus: {} });
  x.post();
  await x.storeCard();
  await x.answer("start 2", status(1, "active"));
  await started;
  assert.equal(x.calls.state.current?.access?.token, "token 1");
  assert.deepEqual((await x.take("a deletion", (q) => q.delete)).delete!.ranges, [{ from: 2, to: 2 }]);
});

scripted("the first of two callers hides a second message that arrives already deleted", async (x) => {
  const started = x.calls.start(id, { video: true });
  await x.answer("check 0", { callStatus: {} });
  await x.storeCard();
  x.annotate(1, "active", "0100");
  await until("the call is listed", () => x.c.conversation(id)?.call === 1);
  x.post({ card: "", text: "", deleted: true });
  await x.answer("start 1", status(1, "active"));
  await started;
  const { ranges, forEveryone } = (await x.take("a deletion", (q) => q.delete)).delete!;
  assert.deepEqual([ranges, forEveryone], [[{ from: 2, to: 2 }], false]);
});

/** Bob's two texts are unread when both call. His card, at 3, becomes the call, and Ann's, at 4, is withdrawn. */
async function callAtOnce(x: Scene): Promise<wire.Request> {
  for (let i = 0; i < 2; i++) x.post({ card: "" });
  const started = x.calls.start(id, { video: true });
  await x.answer("check 0", { callStatus: {} });
  x.post();
  await x.storeCard();
  await x.answer("start 4", status(3, "active"));
  await started;
  return x.take("the withdrawal", (q) => q.delete?.forEveryone);
}

async function expectNoTrace(c: Client, read: number, unread: number): Promise<void> {
  await eventually(() => c.conversation(id)!.preview?.seq, 3);
  const { items } = await c.messages(id, { from: 1, to: 4 });
  assert.deepEqual(
    items.flatMap((item) => (item.type === "message" ? item.seq : [])),
    [1, 2, 3],
  );
  assert.deepEqual([c.conversation(id)!.read, c.conversation(id)!.unread], [read, unread]);
}

/** The server refuses to hide a message whose read mark it does not have. */
async function expectHiddenOnServer({ s }: Pick<Scene, "s">): Promise<wire.Request> {
  const q = await until("a deletion for the user", () => s.seen.find((q) => q.delete && !q.delete.forEveryone));
  assert.deepEqual(q.delete!.ranges, [{ from: 4, to: 4 }]);
  assert.ok(s.seen.slice(0, s.seen.indexOf(q)).some((q) => q.id && q.acknowledge?.marks.some(({ read }) => read === 4)));
  return q;
}

const afterWithdrawal: Record<string, (x: Scene, withdrawal: wire.Request) => unknown> = {
  answer: (x, withdrawal) => x.s.reply(withdrawal, { done: {} }),
  push: (x) => x.remove(4),
  end: (x) => x.annotate(3, "ended", "0100"),
};
for (const order of ["answer push end", "answer end push", "push answer end", "push end answer", "end answer push", "end push answer"]) {
  scripted(`a spare card after unread messages leaves no trace, and they stay unread: ${order}`, async (x) => {
    const timeline = x.c.timeline(id);
    const withdrawal = await callAtOnce(x);
    for (const step of order.split(" ")) {
      afterWithdrawal[step]!(x, withdrawal);
      await sleep(10);
    }
    await eventually(() => timeline.state.rows.flatMap((row) => row.message?.seq ?? []), [1, 2, 3]);
    await expectNoTrace(x.c, 0, 3);
    assert.ok(!x.s.seen.some((q) => q.delete && !q.delete.forEveryone));
    await x.c.markRead(id, 3);
    await expectHiddenOnServer(x);
  });
}

test(
  "if only the backend deletes, a spare card is still withdrawn, and nothing else is asked for",
  withFake(async (fake) => {
    const x = await scene(fake, "backend_deletes");
    assert.equal(x.c.connection.cannotDelete, true);
    for (const call of [
      () => x.c.deleteForEveryone(id, [1]),
      () => x.c.setTimer(id, 3600),
      () => x.c.ban(id, "bob", { deleteMessages: true }),
    ]) {
      await assert.rejects(call, { code: "not_allowed" });
    }
    assert.ok(!x.s.seen.some((q) => q.delete ?? q.describe ?? q.changeMembers));
    x.s.reply(await callAtOnce(x), { done: {} });
    x.remove(4);
    await expectNoTrace(x.c, 0, 3);
  }),
);

test("a spare card that cannot be deleted is hidden only if the server cannot recognise it", async () => {
  for (const [cannotDelete, encrypted] of [
    [true, true],
    [true, false],
    [false, true],
  ]) {
    const calls: string[] = [];
    const call = (name: string) => (calls.push(name) === 1 ? Promise.reject(new Error("refused")) : Promise.resolve());
    const client = { [linkKey]: { call }, connection: { cannotDelete }, conversation: () => ({ encrypted }) };
    await new Signals(client as unknown as Client).withdraw(id, 4);
    assert.equal(calls.includes("hideSpareCard"), cannotDelete && encrypted);
  }
});

scripted("a spare card stays hidden after a reload, and the server is notified once", async (x) => {
  x.s.reply(await callAtOnce(x), { done: {} });
  x.remove(4);
  await expectNoTrace(x.c, 0, 3);
  const next = await x.reload();
  await expectNoTrace(next.c, 0, 3);
  await next.c.markRead(id, 3);
  next.s.reply(await expectHiddenOnServer(next), { done: {} });
  next.s.say({ message: message(5, { version: 9 }) });
  await sleep(100);
  assert.equal(next.s.seen.filter((q) => q.delete).length, 1);
});

for (const from of ["ann", "bob"]) {
  scripted(`a device outside the call hides the spare card of ${from}, but no other deleted message`, async (x) => {
    for (let i = 0; i < 2; i++) x.post({ card: "" });
    x.post({ from: from === "ann" ? "bob" : "ann" });
    x.post({ from });
    await eventually(() => x.c.conversation(id)!.preview?.seq, 4);
    x.annotate(3, "active", "0100");
    for (const seq of [2, 3, 4]) x.remove(seq);
    await expectNoTrace(x.c, 0, 1);
  });
}

// The encryption layer cannot decrypt a push if it has already read that message from the history as deleted.
test("a message beside the open call that arrives unreadable and is then deleted counts as a spare card", () => {
  const hidden: number[] = [];
  const client = { conversation: () => ({ kind: "direct", call: 3 }) };
  const finder = new SpareFinder({ client, hide: (_: string, seq: number) => hidden.push(seq) } as unknown as Signals);
  const see = (seq: number, fields: Partial<Message>) => finder.see({ conversation: id, seq, ...fields } as Message);
  for (const seq of [2, 4, 5]) see(seq, { unreadable: "history" });
  see(2, { text: "sent again by its author" });
  for (const seq of [2, 4, 5]) see(seq, { deleted: true });
  assert.deepEqual(hidden, [4]);
});

test("a deleted card is not hidden without a call nearby, or if a moderator has deleted it", () => {
  const hidden: number[] = [];
  const conversation = { kind: "group", call: 0 };
  const client = { conversation: () => conversation };
  const finder = new SpareFinder({ client, hide: (_: string, seq: number) => hidden.push(seq) } as unknown as Signals);
  function postAndDelete(seq: number, moderated = false) {
    finder.see({ conversation: id, seq, card: { type: "call" } } as Message);
    finder.see({ conversation: id, seq, deleted: true, moderated } as Message);
  }
  postAndDelete(1);
  conversation.call = 2;
  postAndDelete(3, true);
  for (const seq of [4, 7, 8]) postAndDelete(seq);
  assert.deepEqual(hidden, [4, 7]);
});

scripted("a card whose withdrawal fails is not hidden", async (x) => {
  x.s.reply(await callAtOnce(x), refuse(2010, { name: "too_late" }));
  await sleep(100);
  const { items } = await x.c.messages(id, { from: 4, to: 4 });
  assert.deepEqual(
    items.map((item) => item.type === "message" && item.seq),
    [4],
  );
});

scripted("hanging up during the start ends the call on the server", async (x) => {
  void x.calls.start(id, { video: true });
  await x.answer("check 0", { callStatus: {} });
  await x.storeCard();
  const start = await x.asked("start 1");
  const left = x.calls.leave();
  x.s.reply(start, status(1, "ringing"));
  await Promise.all([left, x.answer("leave 1", status(1, "missed"))]);
  assert.deepEqual(x.calls.state, { incoming: [] });
});

scripted("a moved call continues in a successor", async (x) => {
  await talk(x);
  x.annotate(1, "moved", "0100");
  await x.answer("check 1", status(1, "moved"));
  await x.storeCard(1);
  const start = await x.asked("start 2");
  assert.equal(start.call!.follows, 1);
  x.s.reply(start, status(2, "active", 0, 1));
  await eventually(() => x.calls.state.current?.access?.token, "token 2");
});

scripted("a participant whose card slow mode refuses joins another's successor, and keeps no draft", async (x) => {
  await talk(x);
  x.annotate(1, "moved", "0100");
  await x.answer("check 1", status(1, "moved"));
  x.s.reply(await x.take("a card", ({ send }) => send), refuse(1008, { name: "slow_mode", retryAfterMs: 600_000 }));
  await eventually(() => x.c.drafts(id), []);
  x.post();
  x.annotate(2, "active");
  for (const request of ["check 2", "check 2", "join 2"]) await x.answer(request, status(2, "active", 0, 1)); // the ringer checks too
  await eventually(() => x.calls.state.current?.access?.token, "token 2");
});

scripted("a start during a move joins the successor", async (x) => {
  const started = x.calls.start(id);
  await x.answer("check 0", { callStatus: { moving: true } });
  x.post();
  x.annotate(1, "active");
  for (const request of ["check 0", "join 1"]) await x.answer(request, status(1, "active"));
  await started;
  assert.ok(!x.s.seen.some((q) => q.send));
});

test("an encrypted conversation accepts only a key that was encrypted", async () => {
  const key = Buffer.alloc(32, 255).toString("base64");
  const read = (seq: number, card: unknown) =>
    new Signals({
      [linkKey]: { call: async () => false },
      conversation: () => ({ last: 9, encryptedSince: 5 }),
      history: async () => ({ items: [{ type: "message", card }] }),
    } as unknown as Client).readCard(id, seq);
  assert.equal((await read(6, { type: "call", key })).key, key);
  await assert.rejects(read(4, { type: "call", key }), { code: "encrypted" });
  for (const bad of [undefined, { type: "call" }, { type: "call", key: "" }, { type: "shop.offer", key }]) {
    await assert.rejects(read(6, bad), { code: "encrypted" });
  }
  assert.ok(changesFixedCard(card, "") && changesFixedCard("", card));
});

test("a phone's notification says for how long to ring", () => {
  const conversation = "00000000-0000-0000-0000-000000000001";
  const push = notificationOf({ parley: { type: "message", user: "ann", conversation, seq: 1, call: "video", ring_ms: 44_000 } });
  assert.deepEqual([push?.action, push?.ring, push?.video], ["show", 44_000, true]);
  const end = notificationOf({ parley: { type: "clear", user: "ann", conversation, seq: 1, ring_end: "answered" } });
  assert.deepEqual([end?.action, end?.ringEnd], ["remove", "answered"]);
});
