// Erasures and eviction on a device that holds many messages.
import assert from "node:assert/strict";
import { test } from "node:test";
import { inspect } from "node:util";
import { MemoryStore, type Client } from "../src/index.js";
import * as wire from "../src/wire/schema.js";
import { message, room, state, withFake, type Fake, type FakeConnection } from "./fake.js";
import { eventually, until } from "./wait.js";

const customers = [1, 2, 3, 4].map((n) => state({ n, peer: { user: `customer${n}`, role: wire.ROLE_MEMBER } }));
const erased = customers.map((c) => ({ ...c, version: 2, changed: 9e12, peer: { role: wire.ROLE_MEMBER } }));
const group = (n: number, kind: wire.State["kind"] = wire.CONVERSATION_GROUP) => state({ n, kind, peer: undefined });
const size = 5_000;

/** Counts the messages that are read, in all and before a draft is stored. */
class CountingStore extends MemoryStore {
  read = 0;
  readBeforeDraft = 0;

  override async messages(...range: Parameters<MemoryStore["messages"]>) {
    const page = await super.messages(...range);
    this.read += page.length;
    return page;
  }

  override apply(changes: Parameters<MemoryStore["apply"]>[0]) {
    if (changes.drafts.length > 0) this.readBeforeDraft ||= this.read;
    return super.apply(changes);
  }

  held = (n: number) => super.messages(room(n), 1, Infinity, Infinity);
  names = async () => [...new Set((await this.held(9)).map((m) => m.from))];
}

async function receive(c: Client, s: FakeConnection, n: number, count: number, from?: string) {
  s.say(...Array.from({ length: count }, (_, i) => ({ message: message(i + 1, { n, from: from ?? `customer${(i % 4) + 1}` }) })));
  await until("received", () => c.conversation(room(n))!.last === count);
}

/** Returns as soon as the client reports that the four authors of a large group were erased. */
async function eraseCustomers(fake: Fake) {
  const store = new CountingStore();
  const { c, s } = await fake.online([...customers, group(9)], { store });
  await receive(c, s, 9, size);
  store.read = 0;
  s.say(...erased.map((state) => ({ state })));
  await new Promise((resolve) => c.on("profile", resolve));
  return { c, store };
}

test(
  "erasures share one pass, which neither delays a send nor shows a name",
  withFake(async (fake) => {
    const { c, store } = await eraseCustomers(fake);
    await c.send(room(9), "hello");
    assert.ok(store.readBeforeDraft <= 1_000, `${store.readBeforeDraft} messages were read before the send`);
    assert.doesNotMatch(inspect(await c.history(room(9), { limit: 10 })), /customer/);
    await eventually(store.names, [""]);
    assert.equal(store.read, size + 10);
  }),
);

test(
  "an interrupted erasure continues after a restart, without a connection",
  withFake(async (fake) => {
    const { c, store } = await eraseCustomers(fake);
    const copy = new CountingStore();
    const [saved, messages] = await Promise.all([store.load(), store.held(9)]);
    await copy.apply({ ...saved, messages, dropped: [], gone: [], cut: [], amendments: [] });
    await c.close();
    assert.notDeepEqual(await copy.names(), [""]);
    await fake.open({ store: copy });
    await eventually(copy.names, [""]);
    await eventually(async () => inspect(await copy.load(), { depth: null }).includes("customer"), false);
  }),
);

for (const [name, kind, from] of [
  ["an unread group", wire.CONVERSATION_GROUP, "bob"],
  ["an unread channel", wire.CONVERSATION_CHANNEL, "bob"],
  ["a group in which only the user writes", wire.CONVERSATION_GROUP, "ann"],
] as const) {
  test(
    `${name} is evicted before the chat that was viewed`,
    withFake(async (fake) => {
      const store = new CountingStore();
      const { c, s } = await fake.online([state(), group(9, kind)], { store, messagesMax: 1_000 });
      await receive(c, s, 1, 300);
      await c.markRead(room(1));
      await receive(c, s, 9, 2_000, from);
      assert.deepEqual([(await store.held(1)).length, (await store.held(9)).length], [300, 100]);
      assert.equal(c.conversation(room(9))!.unread, from === "ann" ? 0 : 2_000);
      if (name !== "an unread group") return;
      await until("all are delivered", () => s.seen.some((r) => r.acknowledge?.marks.some((m) => m.delivered === 2_000)));
    }),
  );
}

test(
  "the limit holds for many short chats, and a restart remembers which was viewed",
  withFake(async (fake) => {
    const store = new CountingStore();
    const all = Array.from({ length: 10 }, (_, i) => i + 1);
    const states = all.map((n) => state({ n }));
    const first = await fake.online(states, { store });
    await receive(first.c, first.s, 1, 50);
    await first.c.markRead(room(1));
    await first.c.close();
    const { c, s } = await fake.online(states, { store, messagesMax: 200 });
    for (const n of all.slice(1)) await receive(c, s, n, 50);
    const held = await Promise.all(all.map(store.held));
    assert.ok(held.flat().length <= 200, `${held.flat().length} messages are held`);
    assert.equal(held[0]!.length, 50);
  }),
);
