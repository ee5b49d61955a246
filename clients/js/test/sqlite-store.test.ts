// The SQLite stores without a server: their contracts, and faults of their files.
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { cpSync, mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { after, test } from "node:test";
import { blankRecord } from "../src/core/conversation.js";
import { encryption, MemoryEncryptionStore } from "../src/encryption.js";
import { MemoryStore, StoreError, type AmendmentRecord, type MessageRecord, type Saved } from "../src/index.js";
import { nodeSqlite, nodeStore } from "../src/sqlite-node.js";
import { SqliteEncryptionStore, SqliteStore, type SqliteOptions } from "../src/sqlite.js";
import { textOf, utf8 } from "../src/wire/bytes.js";
import { wasm } from "./encrypted.js";
import { room, tokenOf } from "./fake.js";
import { changes, database, draft, fill, message, meta, onDisk, openOffline, strictDriver, type Hooks } from "./sqlite.js";
import { eventually } from "./wait.js";

const root = mkdtempSync(tmpdir() + "/parley-js-");
after(() => rmSync(root, { recursive: true }));
const fresh = (): string => mkdtempSync(root + "/");
const storeIn = (directory: string, hooks: Hooks = {}, more: Partial<SqliteOptions> = {}) =>
  new SqliteStore({ driver: strictDriver(hooks), directory, ...more });
const rounds = process.env["LONG"] ? 5_000 : 150;

function random(seed: number): (below: number) => number {
  return (below) => Math.floor(((seed = (Math.imul(seed, 1_664_525) + 1_013_904_223) >>> 0) / 2 ** 32) * below);
}

/** JSON has no `undefined`, and the order of records is not part of the contract. */
function defined(v: unknown): unknown {
  if (typeof v !== "object" || !v || v instanceof Uint8Array) return v;
  return Array.isArray(v)
    ? v.map(defined)
    : Object.fromEntries(
        Object.entries(v)
          .filter(([, x]) => x !== undefined)
          .map(([key, x]) => [key, defined(x)]),
      );
}
const comparable = (s: Saved) => [
  s.meta && defined(s.meta),
  new Set(s.conversations.map(defined)),
  new Set(s.lanes),
  [...s.drafts].sort((a, b) => (a.id < b.id ? -1 : 1)).map(defined), // comparing large sets of objects takes quadratic time
];

async function sql(path: string, statement: string): Promise<void> {
  const db = await nodeSqlite(database).openDatabase(path);
  for (const text of [statement, "PRAGMA wal_checkpoint(TRUNCATE)"]) await db.query(text, []);
  await db.close();
}

/** A closed store with one queued draft, 300 messages, and keys. */
async function used(directory = fresh(), more: Partial<SqliteOptions> = {}): Promise<string> {
  const store = storeIn(directory, {}, more);
  await store.load();
  await store.apply(
    changes({
      meta,
      drafts: [draft("d", "queued")],
      lanes: [{ conversation: room(), stream: meta.stream, next: 2, broken: false }],
      conversations: [blankRecord(room(), 1n)],
    }),
  );
  await store.apply(changes({ messages: Array.from({ length: 300 }, (_, i) => message(room(), i + 1, "hello")) }));
  const keys = store.encryptionStore;
  await keys.open();
  await keys.write(
    new Map(
      Object.entries({
        device: JSON.stringify({ user: "ann", device: meta.device }),
        "mls/x": "key",
        "account/x": "key",
        "c/x": "text",
        ["room/" + room()]: "{}",
      }).map(([key, value]) => [key, utf8(value)]),
    ),
  );
  await Promise.all([store.close(), keys.close()]);
  return directory;
}

async function keysOf({ encryptionStore: keys }: SqliteStore): Promise<string[]> {
  await keys.open();
  return (await keys.read("", "\x7f", 100).finally(() => keys.close())).map(([key]) => key.split("/")[0]!);
}
const allKeys = ["account", "c", "device", "mls", "room"];

test("random changes give the same results as in memory", async () => {
  const next = random(41);
  const pick = <T>(all: readonly T[]): T => all[next(all.length)]!;
  const some = <T>(max: number, make: () => T): T[] => Array.from({ length: next(max + 1) }, make);
  const text = () =>
    some(4, () =>
      pick(["a", "\0", "\ud800", "\udfff", "😀", "\uffff", "\ufeff", "null", '{"$number":"1"}', "'); DROP TABLE messages;--", "\\", "é"]),
    ).join("");
  const bytes = () => new Uint8Array(some(5, () => next(256)));
  const id = () => pick([room(1), room(2), room(3), "\0", "\0a"]);
  const seq = () => pick([1 + next(12), 1 + next(12), Number.MAX_SAFE_INTEGER]);
  const body = () => (next(2) ? { text: text() } : { data: bytes() });
  const anyMessage = (): MessageRecord => ({
    conversation: id(),
    seq: seq(),
    from: text(),
    at: 1,
    kind: 1,
    stream: meta.stream,
    number: 1,
    amended: next(3),
    ...body(),
  });
  const amendment = (): AmendmentRecord => ({
    conversation: pick([room(1), room(2)]),
    seq: seq(),
    version: next(9),
    editedAt: next(2),
    deleted: next(6) === 0,
    body: next(2) ? { text: text(), data: bytes() } : undefined,
    reactions: some(2, () => ({ emoji: text(), count: 1, mine: false, users: [text()] })),
    ...(next(2) && { news: { mine: text() } }),
  });
  const [memory, store] = [new MemoryStore(), storeIn(fresh())];
  assert.deepEqual(comparable(await store.load()), comparable(await memory.load()));
  for (let round = 0; round < rounds; round++) {
    const c = changes({
      meta: next(2) ? { ...meta, user: text(), cursor: bytes() } : undefined,
      conversations: some(2, () => ({
        ...blankRecord(id(), meta.incarnation),
        title: text(),
        known: pick([3, Infinity]),
        preview: next(2) ? anyMessage() : undefined,
      })),
      lanes: some(2, () => ({ conversation: id(), stream: meta.stream, next: next(9), broken: next(2) === 0 })),
      drafts: some(3, () => ({ ...draft(text(), ""), text: undefined, ...body() })),
      dropped: some(3, text),
      gone: next(8) ? [] : [id()],
      cut: some(1, () => ({ conversation: id(), from: seq(), to: pick([seq(), Infinity]) })),
      messages: some(8, anyMessage),
      amendments: some(8, amendment),
    });
    assert.deepEqual(defined(await store.apply(c)), defined(await memory.apply(c)));
    const range = [id(), pick([0, seq(), 2.5]), pick([seq(), Infinity]), pick([1, 3, 1000, Infinity])] as const;
    assert.deepEqual(defined(await store.messages(...range)), defined(await memory.messages(...range)));
    if (round % 25 > 0) continue;
    await store.close();
    assert.deepEqual(comparable(await store.load()), comparable(await memory.load()));
  }
  assert.equal(store.restored, false);
  await store.close();
});

test("random keys give the same results as in memory", async () => {
  const next = random(42);
  const key = () => Array.from({ length: 1 + next(3) }, () => "a/B'"[next(4)]).join("");
  const limit = () => key() + ["", "\0", "\x7f"][next(3)];
  const [memory, store] = [new MemoryEncryptionStore(), new SqliteEncryptionStore({ driver: strictDriver(), directory: fresh() })];
  for (let round = 0; round < rounds; round++) {
    if (round % 50 === 0) await store.open();
    const c = new Map(
      Array.from({ length: next(6) }, () => [key(), next(3) ? new Uint8Array(next(3)).fill(next(256)) : undefined] as const),
    );
    await Promise.all([store.write(c), memory.write(c)]);
    const range = [limit(), limit(), [1, 5, 2 ** 31][next(3)]!] as const;
    assert.deepEqual(await store.read(...range), await memory.read(...range));
  }
  await store.close();
});

test("large values and batches stay within Android's limits, and apply copies its input", async () => {
  const store = storeIn(fresh());
  await store.load();
  const data = new Uint8Array(randomBytes(1 << 20));
  const messages = [
    ...Array.from({ length: 2_100 }, (_, i) => message(room(), i + 1, "a")),
    { ...message(room(), 2_101, "€😀".repeat(300_000)), data },
  ];
  const amendments = messages
    .slice(0, 1_100)
    .map(({ conversation, seq }) => ({ conversation, seq, version: 1, editedAt: 0, deleted: true, reactions: [] }));
  const want = structuredClone(messages);
  const applied = store.apply(changes({ messages }));
  data.fill(0);
  await applied;
  assert.deepEqual(await store.messages(room(), 1, Infinity, Infinity), want);
  assert.equal((await store.apply(changes({ amendments }))).length, 1_100);
  const keys = store.encryptionStore;
  const values: [string, Uint8Array][] = [3 << 20, 256 << 10, (256 << 10) + 1].map((size, i) => [
    `k${i}`,
    new Uint8Array(randomBytes(size)),
  ]);
  await keys.open();
  await keys.write(new Map(values));
  assert.deepEqual(await keys.read("k", "l", 10), values);
  await Promise.all([store.close(), keys.close()]);
});

test("deleted messages and replaced keys leave the files while the store is open", async () => {
  const directory = fresh();
  const store = storeIn(directory);
  const keys = store.encryptionStore;
  await store.load();
  await keys.open();
  const seqs = Array.from({ length: 600 }, (_, i) => 1 + ((i * 77) % 600));
  await store.apply(
    changes({
      drafts: [draft("d", "secret")],
      messages: seqs.map((seq) => message(room(), seq, seq % 3 ? "secret ".repeat(seq) : "kept")),
    }),
  );
  await keys.write(new Map(seqs.map((seq) => [`k${seq}`, utf8("secret ".repeat(seq))])));
  await store.apply(
    changes({
      dropped: ["d"],
      cut: seqs.filter((seq) => seq % 3 === 1).map((seq) => ({ conversation: room(), from: seq, to: seq })),
      amendments: seqs
        .filter((seq) => seq % 3 === 2)
        .map((seq) => ({ conversation: room(), seq, version: 1, editedAt: 0, deleted: true, reactions: [] })),
    }),
  );
  await keys.write(new Map(seqs.map((seq) => [`k${seq}`, seq % 2 ? utf8("new") : undefined])));
  await eventually(() => onDisk(directory, "secret"), false);
  assert.ok(onDisk(directory, "kept"));
  await store.erase();
  assert.deepEqual(readdirSync(directory), []);
});

test("a second opener takes both stores over, and erasing stops the owner", async () => {
  const directory = await used();
  const [first, second] = [storeIn(directory), storeIn(directory)];
  await first.load();
  await first.encryptionStore.open();
  await first.apply(changes({ drafts: [draft("e", "in time")] }));
  assert.equal((await second.load()).drafts.length, 2);
  await assert.rejects(first.apply(changes({ drafts: [draft("f", "late")] })), { code: "replaced" });
  await assert.rejects(first.encryptionStore.write(new Map([["late", utf8("x")]])), { code: "replaced" });
  await Promise.all([first.close(), first.encryptionStore.close()]);
  assert.deepEqual([(await second.load()).drafts.length, second.restored, await keysOf(second)], [2, false, allKeys]);
  await first.erase();
  await assert.rejects(second.apply(changes({ meta })), { code: "erased" });
  await second.close();
});

test("a full disk refuses a send, changes nothing, and the client goes on", async () => {
  let full = false;
  const store = storeIn(fresh(), { pragma: () => `PRAGMA max_page_count = ${full ? 1 : 1e6}` });
  const c = await openOffline({ store });
  await c.send(room(), "first");
  full = true;
  await assert.rejects(c.send(room(), "x".repeat(50_000)), { code: "store_full" });
  const keys = store.encryptionStore;
  await keys.open();
  await assert.rejects(
    keys.write(
      new Map([
        ["a", utf8("a")],
        ["b", new Uint8Array(50_000)],
      ]),
    ),
    (e) => e instanceof StoreError && e.code === "store_full",
  );
  assert.deepEqual(await keys.read("", "z", 9), []);
  full = false;
  await c.send(room(), "second");
  await Promise.all([c.close(), keys.close()]);
  const { drafts } = await store.load();
  const queue = [...drafts].sort((a, b) => a.order - b.order).map((d) => `${d.number} ${d.text}`); // offline, they have no numbers
  assert.deepEqual([queue, store.restored], [["0 first", "0 second"], false]);
  await store.close();
});

test("a marker that cannot be raised fails the next write, not the one that was committed", async () => {
  let failing = false;
  const store = storeIn(await used(), { before: (path) => assert.ok(!failing || !path.includes("marker"), "database or disk is full") });
  await store.load();
  failing = true;
  await store.apply(changes({ drafts: [draft("e", "kept")] }));
  await assert.rejects(store.apply(changes({ drafts: [draft("f", "refused")] })), { code: "store_full" });
  failing = false;
  assert.deepEqual([(await store.load()).drafts.map((d) => d.id), store.restored], [["d", "e"], false]);
  await store.close();
});

const damages: Record<string, (path: string) => unknown> = {
  truncated: (path) => truncateSync(path, 5_000),
  garbage: (path) => writeFileSync(path, randomBytes(20_000)),
  empty: (path) => truncateSync(path),
  missing: (path) => rmSync(path),
  "the other store's": (path) =>
    cpSync(
      path.replace(/\w+\.db$/, (name) => (name === "keys.db" ? "messages.db" : "keys.db")),
      path,
    ),
};

for (const [name, damage] of Object.entries(damages)) {
  test(`a database that is ${name} is reported and left alone, and repair replaces only that one`, async () => {
    for (const file of ["messages.db", "keys.db"]) {
      const directory = await used();
      const [path, store] = [`${directory}/${file}`, storeIn(directory)];
      await damage(path);
      const contents = () => readFileSync(path, { flag: "a+" });
      const before = contents();
      await assert.rejects(openOffline({ store }), (e) => e instanceof StoreError && e.code === "store_broken" && e.message.includes(path));
      assert.deepEqual(contents(), before);
      assert.deepEqual(await store.repair(), [path]);
      const { drafts } = await store.load();
      assert.deepEqual([drafts.map((d) => d.status), await keysOf(store)], file === "keys.db" ? [["queued"], []] : [[], allKeys]);
      await store.close();
      await damage(path);
      await store.erase();
      assert.deepEqual(readdirSync(directory), []);
    }
  });
}

test("repair keeps the outbox and the pins if only messages are damaged, and leaves a sound store alone", async () => {
  const zeroPage = (path: string) => {
    const bytes = readFileSync(path);
    const at = bytes.lastIndexOf("hello") & ~4095;
    writeFileSync(path, bytes.fill(0, at, at + 4096));
  };
  for (const damage of [zeroPage, (path: string) => sql(path, "UPDATE messages SET value = '{' WHERE key = 7")]) {
    const directory = await used();
    const store = storeIn(directory);
    assert.deepEqual(await store.repair(), []);
    await damage(directory + "/messages.db");
    const before = await store.load();
    await assert.rejects(store.messages(room(), 1, 300, 300), { code: "store_broken" });
    assert.deepEqual(await store.repair(), [directory + "/messages.db"]);
    assert.deepEqual(await store.load(), { ...before, conversations: [], meta: { ...meta, cursor: new Uint8Array(), pins: [room()] } });
    await store.close();
  }
});

/** Runs a task on copies of a store, and stops it permanently before its first write or deletion, then its second, and so on. */
async function* stopped(original: string, task: (store: SqliteStore) => Promise<unknown>): AsyncGenerator<string> {
  for (let writes = 0, left = -1; left < 0; writes++) {
    const directory = fresh();
    cpSync(original, directory, { recursive: true });
    left = writes;
    const driver = strictDriver({ before: () => assert.ok(left >= 0), pragma: () => void assert.ok(--left >= 0) });
    const dying = new SqliteStore({ directory, driver: { ...driver, deleteDatabase: (path) => (left--, driver.deleteDatabase(path)) } });
    await task(dying).catch((e: unknown) => assert.ok(left < 0, e as Error));
    await dying.close();
    yield directory;
  }
}

const damageMessage = (directory: string) => sql(directory + "/messages.db", "UPDATE messages SET value = '{' WHERE key = 7");

test("a stop at any point of a repair keeps the outbox, the device and the keys", async () => {
  const original = await used();
  await damageMessage(original);
  let stops = 0;
  for await (const directory of stopped(original, (store) => store.repair())) {
    const store = storeIn(directory);
    if (stops++ % 2) await store.repair();
    const saved = await store.load();
    assert.deepEqual(
      [saved.meta?.device, saved.lanes.length, saved.drafts.map((d) => d.status), store.restored],
      [meta.device, 1, ["queued"], false],
    );
    await store.apply(changes({ drafts: [draft("e", "later")] }));
    assert.deepEqual([(await store.load()).drafts.length, await keysOf(store)], [2, allKeys]);
    await store.close();
  }
});

test("a stop while damaged keys are replaced keeps the outbox and the device", async () => {
  const original = await used();
  await sql(original + "/keys.db", "UPDATE records SET value = x'7b' WHERE key = 'device'");
  await assert.rejects(storeIn(original).load(), { code: "store_broken" });
  for await (const directory of stopped(original, (store) => store.repair())) {
    const store = storeIn(directory);
    await store.repair();
    assert.deepEqual([(await store.load()).drafts.map((d) => d.status), store.restored, await keysOf(store)], [["queued"], false, []]);
    await store.close();
  }
});

test("repairing a restored store keeps the drafts that had failed before", async () => {
  const directory = await used();
  const store = storeIn(directory);
  await store.load();
  await store.apply(changes({ drafts: [{ ...draft("e", "refused"), status: "failed", name: "blocked" }] }));
  await store.close();
  await damageMessage(directory);
  const copy = storeIn(directory, {}, { installation: "another phone" });
  await copy.repair();
  const saved = await copy.load();
  assert.deepEqual([saved.meta!.stream, saved.lanes, saved.drafts.map((d) => d.name)], [0n, [], ["interrupted", "blocked"]]);
  await copy.close();
});

test("another program's database is never changed or deleted", async () => {
  for (const file of ["messages.db", "keys.db"]) {
    const directory = fresh();
    const [path, store] = [`${directory}/${file}`, storeIn(directory)];
    await sql(path, "CREATE TABLE state (text)");
    const before = readFileSync(path);
    for (const call of [() => openOffline({ store }), () => store.repair()])
      await assert.rejects(call, { code: "bad_request", message: /another program's/ });
    await store.erase();
    assert.deepEqual([readdirSync(directory), readFileSync(path)], [[file], before]);
  }
});

test("another user's token is refused without a connection, also if only the keys are left", async () => {
  const directory = await used();
  const open = (user: string, tenant?: number) => openOffline({ store: storeIn(directory), token: () => tokenOf(user, tenant) });
  await assert.rejects(open("bob"), { code: "other_user" });
  await assert.rejects(open("ann", 2), { code: "other_user" });
  writeFileSync(directory + "/messages.db", randomBytes(20_000));
  await storeIn(directory).repair();
  await assert.rejects(open("bob"), { code: "other_user" });
  const ann = await open("ann");
  assert.equal(ann.user, "ann");
  await ann.close();
});

test("an app's own option named hooks is ignored", async () => {
  const c = await openOffline({ hooks: {} } as object);
  assert.equal((await c.send(room(), "hello")).status, "queued");
  await c.close();
});

test("two first openers do not make the store look restored, wherever one of them stalls", async () => {
  for (let calls = 0, left = -1; left < 0; calls++) {
    const directory = fresh();
    const [driver, other] = [strictDriver(), storeIn(directory)];
    left = calls;
    const stall = async () =>
      left-- === 0 && (await other.load().then(() => other.apply(changes({ meta, drafts: [draft("d", "queued")] }))));
    const slow = new SqliteStore({
      directory,
      driver: {
        ...driver,
        async openDatabase(path) {
          const db = await driver.openDatabase(path);
          return { ...db, run: (all) => stall().then(() => db.run(all)) };
        },
      },
    });
    await slow.load();
    const { drafts } = await other.load();
    assert.deepEqual([slow.restored, other.restored, drafts.map((d) => d.status)], [false, false, left < 0 ? ["queued"] : []]);
    await Promise.all([slow.close(), other.close()]);
  }
});

test("a newer format is refused, also by repair", async () => {
  for (const file of ["messages.db", "keys.db"]) {
    const directory = await used();
    await sql(`${directory}/${file}`, "PRAGMA user_version = 2");
    const store = storeIn(directory);
    for (const call of [() => openOffline({ store }), () => store.repair()])
      await assert.rejects(call, { code: "unsupported", message: /has format 2, but this SDK reads format 1/ });
    await sql(`${directory}/${file}`, "PRAGMA user_version = 1");
    assert.deepEqual([(await store.load()).drafts[0]?.status, await keysOf(store)], ["queued", allKeys]);
    await store.close();
  }
});

async function expectNewDevice(store: SqliteStore): Promise<void> {
  const saved = await store.load();
  assert.notEqual(saved.meta!.device, meta.device);
  assert.deepEqual(
    [saved.meta!.stream, saved.lanes, saved.drafts.map((d) => [d.status, d.name, d.text])],
    [0n, [], [["failed", "interrupted", "queued"]]],
  );
  assert.equal((await store.messages(room(), 1, 300, 300)).length, 300);
}

test("every kind of copy starts once as a new device", async () => {
  const putBack = (file: string) => async (directory: string, markerDirectory: string) => {
    const old = readFileSync(`${directory}/${file}`);
    const store = storeIn(directory, {}, { markerDirectory });
    await store.load();
    await store.encryptionStore.open();
    await Promise.all([store.apply(changes({ meta })), store.encryptionStore.write(new Map([["mls/x", utf8("next")]]))]);
    await Promise.all([store.close(), store.encryptionStore.close()]);
    writeFileSync(`${directory}/${file}`, old);
    return {};
  };
  const copies: [keysKept: boolean, copy: (directory: string, markerDirectory: string) => Promise<Partial<SqliteOptions>>][] = [
    [false, async () => ({ markerDirectory: fresh() })],
    [false, async () => ({ markerDirectory: await used() })],
    [false, async () => ({ installation: "another phone" })],
    [false, putBack("keys.db")],
    [true, putBack("messages.db")], // the encryption layer replaces the keys of another device ID
    [
      true,
      async (_, markers) => {
        writeFileSync(markers + "/messages-marker.db", randomBytes(9_000));
        return {};
      },
    ],
  ];
  for (const [keysKept, copy] of copies) {
    const [directory, markerDirectory] = [fresh(), fresh()];
    await used(directory, { markerDirectory });
    const store = storeIn(directory, {}, { markerDirectory, ...(await copy(directory, markerDirectory)) });
    await expectNewDevice(store);
    assert.equal(store.restored, true);
    assert.deepEqual(await keysOf(store), keysKept ? allKeys : ["c", "device", "room"]);
    await store.load();
    assert.equal(store.restored, false);
    await store.close();
  }
});

test("keys that were copied without the messages do not keep their device", async () => {
  const directory = fresh();
  cpSync((await used()) + "/keys.db", directory + "/keys.db");
  const keys = new SqliteEncryptionStore({ driver: strictDriver(), directory });
  await keys.open();
  const record = JSON.parse(textOf((await keys.read("device", "e", 1))[0]![1])) as { user: string; device: string };
  assert.ok(record.user === "ann" && record.device !== meta.device);
  await keys.close();
});

test("a stop after any write neither hides a restore nor invents one", async () => {
  const original = await used();
  for (const restored of [false, true]) {
    for (let writes = 0, finished = false; !finished; writes++) {
      const directory = fresh();
      cpSync(original, directory, { recursive: true, filter: (path) => !restored || !path.includes("marker") });
      let left = writes;
      const dying = storeIn(directory, { before: () => assert.ok(left >= 0), pragma: () => void assert.ok(--left >= 0) });
      finished = await dying
        .load()
        .then(() => dying.apply(changes({ messages: [message(room(), 1, "x")] })))
        .then(
          () => left >= 0,
          () => false,
        );
      const store = storeIn(directory);
      if (restored) await expectNewDevice(store);
      else assert.deepEqual((await store.load()).meta, meta);
      assert.deepEqual(await keysOf(store), restored ? ["c", "device", "room"] : allKeys);
      await Promise.all([store.close(), dying.close()]);
    }
  }
});

test("nodeStore keeps its files private, detects a copied directory, and names bad input", async () => {
  const directory = fresh() + "/a b?'/store";
  const c = await openOffline({ store: nodeStore(directory, { database }) });
  await c.send(room(), "hello");
  assert.ok(c.durable);
  for (const name of ["", ...readdirSync(directory)]) assert.equal(statSync(`${directory}/${name}`).mode & 0o077, 0, name);
  await c.close();
  cpSync(directory, directory + "2", { recursive: true });
  for (const [path, status] of [
    [directory, "queued"],
    [directory + "2", "failed"],
  ] as const) {
    const again = await openOffline({ store: nodeStore(path, { database }) });
    assert.deepEqual([again.device === c.device, again.drafts(room()).map((d) => d.status)], [status === "queued", [status]]);
    await again.erase();
    assert.deepEqual(readdirSync(path), []);
  }
  assert.throws(() => nodeStore("", { database }), { code: "bad_request" });
  assert.throws(() => nodeStore(process.env.PARLEY_JS + "package.json", { database }), { code: "store_broken", message: /package\.json/ });
  mkdirSync(directory + "/messages.db");
  await assert.rejects(nodeStore(directory, { database }).load(), { code: "store_broken", message: /messages\.db/ });
});

test("opening reads no more with ten times the messages, also with encryption", async () => {
  const rowsRead = async (each: number) => {
    const directory = fresh();
    await fill(storeIn(directory), 50, each, true);
    let count = 0;
    const c = await openOffline({
      store: storeIn(directory, { rows: (rows) => (count += rows.length) }),
      encryption: encryption({ wasm }),
    });
    assert.equal(c.conversations().filter((v) => v.preview?.seq === each).length, 50);
    await c.encryption.status(room());
    await c.close();
    return count;
  };
  const [few, many] = [await rowsRead(10), await rowsRead(100)];
  assert.ok(many < 200 && many < 1.2 * few, `${few} and ${many} rows`);
});
