// The SQLite stores with a real server.
import assert from "node:assert/strict";
import { cpSync, writeFileSync } from "node:fs";
import { after, before, test } from "node:test";
import { encryption } from "../src/encryption.js";
import type { Client, Options } from "../src/index.js";
import { nodeStore } from "../src/sqlite-node.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { agree, Device, messages, shown, wasm } from "./encrypted.js";
import { Parley, texts } from "./parley.js";
import { database, noNetwork } from "./sqlite.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const pathOf = (name: string) => `${parley.dir}/${name}`;
const storeOf = (name: string) => nodeStore(pathOf(name), { database });
const copy = (from: string, to: string) => cpSync(pathOf(from), pathOf(to), { recursive: true });
const encrypted = (name: string): Partial<Options> => ({ store: storeOf(name), encryption: encryption({ wasm }) });
const sent = (c: Client, id: string) => eventually(() => c.drafts(id), []);

test("the outbox survives restarts, and a restored one sends nothing twice and drops nothing", async () => {
  strictTest();
  const bob = await parley.online("bob");
  const first = await parley.online("ann", { store: storeOf("ann") });
  const { id } = await first.createDirect("bob");
  await first.send(id, "one\0");
  await sent(first, id);
  await first.close();

  const offline = await parley.open("ann", { store: storeOf("ann"), webSocket: noNetwork });
  assert.deepEqual([offline.device, offline.conversation(id)?.preview?.text], [first.device, "one\0"]);
  await offline.send(id, "two");
  await offline.close();
  copy("ann", "copy");

  const original = await parley.online("ann", { store: storeOf("ann") });
  await original.send(id, "three");
  await sent(original, id);

  // The copy still has "two" queued, and would give the number of "three" to its next draft.
  const restored = await parley.open("ann", { store: storeOf("copy"), webSocket: noNetwork });
  assert.notEqual(restored.device, first.device);
  assert.deepEqual(
    restored.drafts(id).map((d) => [d.text, d.error?.code]),
    [["two", "interrupted"]],
  );
  await restored.close();
  const online = await parley.online("ann", { store: storeOf("copy") });
  await online.send(id, "four");
  await sent(online, id); // "two" turned out to be sent
  await original.send(id, "five");
  await sent(original, id);
  await readable(() => texts(bob, id), ["one\0", "two", "three", "four", "five"]);
  assert.deepEqual(
    (await messages(bob, id)).map((m) => m.number),
    [1, 2, 3, 1, 4],
  );

  // A second client on the same directory takes over.
  const next = await parley.online("ann", { store: storeOf("ann") });
  await assert.rejects(original.send(id, "late"), { code: "replaced" });
  await next.send(id, "six");
  await sent(next, id);
  await readable(async () => (await texts(bob, id)).slice(4).join(), "five,six");
});

test("keys survive restarts and a repair, and a restored copy joins with new ones", async () => {
  const dan = await new Device(parley, "dan").online();
  const cat = await new Device(parley, "cat").online(encrypted("cat"));
  const { device } = cat.c;
  const { id } = await cat.c.createDirect("dan", { encrypted: true });
  await cat.say(id, "one");
  await agree(id, cat, dan);
  await dan.say(id, "two");
  await readable(() => shown(cat.c, id), ["one", "two"]);
  await cat.c.close();
  copy("cat", "cat copy");

  writeFileSync(pathOf("cat/messages.db"), "damaged".repeat(1000));
  await assert.rejects(cat.open(encrypted("cat")), { code: "store_broken" });
  await storeOf("cat").repair();
  await cat.online(encrypted("cat"));
  assert.equal(cat.c.device, device);
  await cat.say(id, "three");
  await readable(() => shown(cat.c, id), ["one", "two", "three"]);

  const restored = await new Device(parley, "cat").online(encrypted("cat copy"));
  assert.notEqual(restored.c.device, device);
  await restored.say(id, "four");
  await agree(id, cat, dan, restored);
  await dan.say(id, "five");
  for (const d of [cat, dan]) await readable(() => shown(d.c, id), ["one", "two", "three", "four", "five"]);
  await until("five", () => restored.c.conversation(id)?.preview?.text === "five");
  assert.deepEqual((await shown(restored.c, id)).slice(0, 2), ["one", "two"]);
});
