// Search on the server and on the device, against a real server.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { MemoryEncryptionStore } from "../src/encryption.js";
import { MemoryStore, type SearchCursor, type SearchOptions } from "../src/index.js";
import { fromHex } from "../src/wire/bytes.js";
import { Device, messages } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const asked = (d: Device): number => d.requests.filter((q) => q.searchMessages).length;
const found = async (d: Device, query: string, o?: SearchOptions): Promise<string[]> =>
  (await d.c.search(query, o)).hits.map((h) => h.text);
const holds = (d: Device, id: string, count: number): Promise<void> => eventually(async () => (await messages(d.c, id)).length, count);

/** Returns the texts of each page that has any. */
async function pages(d: Device, query: string, o: SearchOptions, cursor?: SearchCursor): Promise<string[][]> {
  const r = await d.c.search(query, { ...o, cursor });
  return [...(r.hits.length > 0 ? [r.hits.map((h) => h.text)] : []), ...(r.cursor ? await pages(d, query, o, r.cursor) : [])];
}

for (const [name, encrypted, deviceOnly] of [
  ["the server", false, false],
  ["the device", false, true],
  ["an encrypted conversation", true, false],
] as const) {
  test(`a search of ${name} follows filters, edits and deletions`, async () => {
    const [ann, bob] = [await device(`ann-${encrypted}-${deviceOnly}`), await device(`bob-${encrypted}-${deviceOnly}`)];
    const { id } = await ann.c.createGroup("cafe", [bob.user], { encrypted });
    await ann.say(id, "😀 Café one", "cafe edited", "cafe deleted", "cafe hidden", "tea");
    await holds(bob, id, 5);
    const data = new TextEncoder().encode(JSON.stringify({ caption: "menu", files: [{ name: "CAFE.pdf", thumbnail: "tea" }] }));
    await bob.c.send(id, { kind: "document", data });
    await holds(bob, id, 6);
    const [first, edited, deleted, hidden, , file] = await messages(bob.c, id);
    await ann.c.edit(id, edited!.seq, "now juice");
    await ann.c.deleteForEveryone(id, [deleted!.seq]);
    await bob.c.markRead(id);
    await bob.c.deleteForMe(id, [hidden!.seq]);

    const o = { conversation: id, deviceOnly };
    await eventually(() => found(bob, "cafe", o), ["menu\nCAFE.pdf", "😀 Café one"]);
    const { hits, skipped, cursor } = await bob.c.search("one CAFE", o);
    assert.deepEqual(hits, [
      {
        conversation: id,
        message: first,
        text: "😀 Café one",
        ranges: [
          [3, 7],
          [8, 11],
        ],
      },
    ]);
    assert.deepEqual([skipped, cursor], [{ offline: false, unavailable: false, archive: false, encrypted: [] }, undefined]);
    assert.deepEqual(await found(bob, "juice", o), ["now juice"]);
    assert.deepEqual(await found(bob, "tea", o), ["tea"]);
    assert.deepEqual(await found(bob, "cafe", { ...o, sender: ann.user }), ["😀 Café one"]);
    assert.deepEqual(await found(bob, "cafe", { ...o, kind: "document" }), ["menu\nCAFE.pdf"]);
    assert.deepEqual(await found(bob, "cafe", { ...o, since: file!.at }), ["menu\nCAFE.pdf"]);
    assert.deepEqual(await found(bob, "cafe", { ...o, until: file!.at }), ["😀 Café one"]);
    assert.deepEqual(await found(bob, "juice", { deviceOnly }), ["now juice"]);
    assert.equal(asked(bob) > 0, !encrypted && !deviceOnly);

    await ann.c.send(id, "www.a.example", { card: { type: "link", url: "https://www.a.example", title: "Lake trail" } });
    await eventually(() => found(bob, "trail", o), ["www.a.example\nLake trail"]);
  });
}

test("pages merge plain and encrypted hits, newest first, and continue offline", async () => {
  const ann = await device("ann-pages");
  const [plain, secret] = [(await ann.c.createGroup("p", [])).id, (await ann.c.createGroup("s", [], { encrypted: true })).id];
  for (let i = 1; i <= 7; i++) await ann.say(i % 3 ? secret : plain, "word " + i);
  const want = [["word 7", "word 6"], ["word 5", "word 4"], ["word 3", "word 2"], ["word 1"]];
  assert.deepEqual(await pages(ann, "word", { limit: 2 }), want);
  const { cursor } = await ann.c.search("word", { limit: 1 });
  assert.deepEqual(await found(ann, "word", { limit: 1, cursor }), await found(ann, "word", { limit: 1, cursor }));

  await parley.end("SIGTERM");
  try {
    await until("offline", () => ann.c.connection.status === "offline");
    assert.equal((await ann.c.search("word")).skipped.offline, true);
    assert.equal((await ann.c.search("word", { conversation: secret })).skipped.offline, false);
    assert.deepEqual(await pages(ann, "word", { limit: 2 }), want);
    assert.deepEqual((await pages(ann, "word", { limit: 2 }, cursor)).flat(), want.flat().slice(1));
  } finally {
    await parley.run();
  }
});

test("eviction keeps the decrypted messages that a new key store lacks", async () => {
  const [ann, bob] = [await device("ann-evicts"), await device("bob-evicts")];
  const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
  await ann.say(id, "the only copy");
  await holds(bob, id, 1);
  await bob.c.markRead(id);
  await bob.c.close();
  bob.keys = new MemoryEncryptionStore();
  await bob.online({ messagesMax: 10 });
  await bob.say(id, ...Array.from({ length: 105 }, (_, i) => "filler " + i));
  await bob.c.markRead(id);
  await until("evicted", async () => (await bob.c.messages(id)).holes.some(({ to }) => to > 3));
  assert.ok((await bob.store.messages(id, 1, 3, 3)).some((m) => m.text === "the only copy"));
  assert.deepEqual(await found(bob, "filler 20", { conversation: id }), ["filler 20"]);
});

test("the key store is searched for what the client's store lacks", async () => {
  const [ann, bob] = [await device("ann-keys"), await device("bob-keys")];
  const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
  await ann.say(id, "rare one", "rare two", "rare three", ...Array.from({ length: 205 }, (_, i) => "filler " + i));
  await holds(bob, id, 208);
  const [, two, three] = await messages(bob.c, id);
  await bob.c.close();
  await ann.c.edit(id, two!.seq, "rare 2");
  await ann.c.deleteForEveryone(id, [three!.seq]);
  bob.store = new MemoryStore();
  await bob.online({ catchUpMax: 1 });
  await eventually(() => found(bob, "rare", { conversation: id }), ["rare 2", "rare one"]);
  assert.ok((await bob.c.messages(id)).holes[0]!.to >= three!.seq, "the client's store lacks them");
  const { hits, skipped } = await bob.c.search("rare one", { conversation: id });
  assert.deepEqual([hits[0]!.message.from, skipped.encrypted, asked(bob)], [ann.user, [], 0]);

  await Promise.all([ann.c.close(), bob.c.close()]); // or they would resend
  const laptop = await device(bob.user);
  await eventually(
    async () => (await laptop.c.search("rare")).skipped.encrypted.map((s) => [s.conversation, s.ranges[0]!.from]),
    [[id, 2]],
  );
});

test("the server searches the part from before encryption, and its word on the rest counts for nothing", async () => {
  const [ann, bob] = [await device("ann-mixed"), await device("bob-mixed")];
  const { id } = await ann.c.createGroup("g", []);
  await ann.say(id, "word before", ...Array.from({ length: 450 }, (_, i) => "filler " + i));
  await ann.c.describe(id, { encrypted: true });
  await ann.c.addMembers(id, [bob.user]);
  await ann.say(id, "word after");
  await eventually(() => found(bob, "word", { conversation: id }), ["word after"]);
  assert.equal(asked(bob), 0, "a later member can read nothing from before");

  await ann.c.close();
  ann.store = new MemoryStore();
  await ann.online({ catchUpMax: 1 });
  const last = ann.c.conversation(id)!.last;
  ann.incoming = (m) => {
    const hit = m.searchPage?.hits[0];
    if (hit)
      m.searchPage!.hits.push({ ...hit, text: "word forged", message: { ...hit.message!, conversation: fromHex(id), seq: last - 1 } });
    return [m];
  };
  assert.deepEqual(await found(ann, "word", { conversation: id }), ["word after", "word before"]);
  assert.ok(asked(ann) > 0);
});

test("bad input and an aborted signal end a search before it is sent", async () => {
  const ann = await device("ann-bad");
  await ann.c.createGroup("g", []);
  for (const query of ["", ' "" ', "a".repeat(1025)]) await assert.rejects(ann.c.search(query), { code: "bad_request" });
  for (const o of [{ kind: "system" }, { since: new Date(NaN) }] as const)
    await assert.rejects(ann.c.search("a", o), { code: "bad_request" });
  await assert.rejects(ann.c.search("a", { conversation: "0".repeat(32) }), { code: "unknown" });
  await assert.rejects(ann.c.search("a", { signal: AbortSignal.abort(new Error("enough")) }), /enough/);
  assert.equal(asked(ann), 0);
});

test("many chats come newest first, and an eager search returns what is settled", async () => {
  const ann = await device("ann-order");
  const secret = (await ann.c.createGroup("s", [], { encrypted: true })).id;
  const want: string[] = [];
  for (let i = 0; i < 12; i++) {
    want.unshift("refund " + i);
    await ann.say(i % 4 === 1 ? secret : (await ann.c.createGroup("ticket", [])).id, want[0]!);
  }
  assert.deepEqual((await pages(ann, "refund", { limit: 2 })).flat(), want);
  assert.deepEqual((await pages(ann, "", { kinds: ["text"], limit: 5 })).flat(), want);

  const onDevice = await pages(ann, "refund", { eager: true, deviceOnly: true });
  assert.deepEqual([onDevice[0], onDevice.flat()], [["refund 11"], want]);

  ann.outgoing = (q) => {
    if (q.searchMessages) q.searchMessages.limit = 1; // as if the server ran out of budget
  };
  const eager = await pages(ann, "refund", { eager: true });
  assert.deepEqual([eager[0], eager.flat()], [["refund 11"], want]);
  assert.deepEqual(await found(ann, "refund", { kinds: ["image"] }), []);
});

test("on the device, an import does not hide the newer messages before it", async () => {
  const ann = await device("ann-backfill");
  const { id } = await ann.c.createGroup("g", []);
  await ann.say(id, "word of today");
  const imported = [2019, 2020].map((year) => ({ from: ann.user, at: `${year}-05-15T12:00:00Z`, text: `word of ${year}` }));
  await parley.admin("POST", `conversations/${id}/messages`, { after: 2, messages: imported });
  await holds(ann, id, 3);
  assert.deepEqual(await found(ann, "word", { deviceOnly: true, limit: 1 }), ["word of today"]);
});
