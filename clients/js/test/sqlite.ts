// Directories, drivers and records for the tests of the SQLite stores.
import assert from "node:assert/strict";
import { readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { blankRecord } from "../src/core/conversation.js";
import { roomRecord } from "../src/encryption/room.js";
import { padded } from "../src/encryption/vault.js";
import { Client, type Options, type WebSocketConstructor } from "../src/index.js";
import { nodeSqlite, type SqliteClass } from "../src/sqlite-node.js";
import type { SqlDriver, SqliteStore, SqlValue } from "../src/sqlite.js";
import { noChanges, type Changes, type DraftRecord, type MessageRecord, type MetaRecord } from "../src/store.js";
import { utf8 } from "../src/wire/bytes.js";
import { room, tokenOf } from "./fake.js";

// PARLEY_SQLITE can name better-sqlite3.
const loaded = createRequire(process.env.PARLEY_JS!)(process.env["PARLEY_SQLITE"] ?? "node:sqlite") as SqliteClass & {
  DatabaseSync?: SqliteClass;
};
export const database = loaded.DatabaseSync ?? loaded;

export interface Hooks {
  /** Runs before each call, and can fail it. */
  before?(path: string): void;
  /** Sees every result. */
  rows?(rows: SqlValue[][]): void;
  /** Returns a pragma to run before a transaction. */
  pragma?(path: string): string | undefined;
}

function checkPortable(params: readonly SqlValue[]): void {
  assert.ok(params.length <= 999);
  for (const v of params) {
    if (typeof v === "string") assert.ok(!v.includes("\0") && !/[\ud800-\udfff\ufffe\uffff]/.test(v));
    else assert.ok(v === null || (typeof v === "number" ? Number.isSafeInteger(v) : v.length > 0));
  }
}

/** A driver that enforces what `SqlDatabase` promises to the drivers of phones. */
export function strictDriver(hooks: Hooks = {}): SqlDriver {
  const driver = nodeSqlite(database);
  return {
    async deleteDatabase(path) {
      hooks.before?.(path);
      await driver.deleteDatabase(path);
    },
    async openDatabase(path) {
      hooks.before?.(path);
      const db = await driver.openDatabase(path);
      return {
        async run(statements) {
          hooks.before?.(path);
          for (const { params } of statements) checkPortable(params);
          const pragma = hooks.pragma?.(path);
          if (pragma) await db.query(pragma, []);
          await db.run(statements);
        },
        async query(sql, params) {
          hooks.before?.(path);
          checkPortable(params);
          const rows = await db.query(sql, params);
          for (const row of rows)
            assert.ok(
              row.reduce<number>((n, v) => n + (typeof v === "string" || v instanceof Uint8Array ? Buffer.byteLength(v) : 8), 0) < 1e6,
            );
          hooks.rows?.(rows);
          return rows;
        },
        close: () => db.close(),
      };
    },
  };
}

export const changes = (some: Partial<Changes>): Changes => ({ ...noChanges(), ...some });

export const meta: MetaRecord = {
  user: "ann",
  tenant: 0,
  device: room(7),
  incarnation: 2n ** 64n - 1n,
  restoring: false,
  cursor: new Uint8Array([0, 255]),
  stream: 2n ** 63n + 1n,
  streams: [2n ** 63n + 1n],
  nextOrder: 1,
  bodyMax: 0,
};

export const message = (conversation: string, seq: number, text: string): MessageRecord => ({
  conversation,
  seq,
  from: "bob",
  at: 1_800_000_000_000_000 + seq,
  kind: 1,
  text,
  stream: meta.stream,
  number: seq,
  amended: 0,
});

export const draft = (id: string, text: string): DraftRecord => ({
  id,
  order: 1,
  conversation: room(),
  stream: meta.stream,
  number: 1,
  kind: 1,
  text,
  status: "queued",
  seq: 0,
  code: 0,
  name: "",
  reason: "",
  createdAt: 1,
});

/** Whether a file in a directory has a text. */
export const onDisk = (directory: string, text: string): boolean =>
  readdirSync(directory).some((name) => readFileSync(`${directory}/${name}`).includes(text));

/** Fills a store as a synced device would. With `encrypted`, the key store has every message too. */
export async function fill(store: SqliteStore, conversations: number, each: number, encrypted: boolean): Promise<void> {
  await store.load();
  await store.encryptionStore.open();
  const text = "The quick brown fox jumps over the lazy dog, and then it does so again.";
  const all = changes({ meta });
  const keys = new Map<string, Uint8Array>();
  for (let n = 1; n <= conversations; n++) {
    const id = room(n);
    for (let seq = 1; seq <= each; seq++) {
      all.messages.push(message(id, seq, text));
      if (encrypted) keys.set(`c/${id}/message/${padded(seq)}`, utf8(JSON.stringify({ text })));
    }
    all.conversations.push({
      ...blankRecord(id, meta.incarnation),
      kind: 2,
      role: 1,
      title: `Group ${n}`,
      version: 1,
      metadata: "",
      groupEntries: 0,
      encryptedSince: encrypted ? 1 : 0,
      screened: 1,
      last: each,
      tail: each,
      counted: each,
      ordinal: each,
      held: [[1, each]],
      preview: all.messages.at(-1),
    });
    if (encrypted) keys.set("room/" + id, utf8(JSON.stringify({ ...roomRecord({ since: 1, seq: each }), incarnation: { $bigint: "1" } })));
  }
  await store.apply(all);
  await store.encryptionStore.write(keys);
  await Promise.all([store.close(), store.encryptionStore.close()]);
}

/** A socket that never connects. */
export const noNetwork = class {
  constructor() {
    throw new Error("offline");
  }
} as unknown as WebSocketConstructor;

export const openOffline = (options: Partial<Options>): Promise<Client> =>
  Client.open({ url: "ws://127.0.0.1/ws", token: () => tokenOf("ann"), webSocket: noNetwork, ...options });
