// @parleychat/client/sqlite/node: the SQLite stores in Node. See docs/sdk/javascript.md.
/// <reference types="node" />
import { closeSync, mkdirSync, openSync, realpathSync, rmSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { ParleyError } from "./index.js";
import { SqliteStore, type SqlDatabase, type SqlDriver, type SqliteOptions, type SqlValue } from "./sqlite.js";
import { failureOf } from "./sqlite/failure.js";

/** `DatabaseSync` of `node:sqlite`, the default export of `better-sqlite3`, or a class like them. */
export type SqliteClass = new (path: string) => {
  prepare(sql: string): unknown;
  exec(sql: string): unknown;
  close(): unknown;
};

interface Prepared {
  /** better-sqlite3 sets it, and refuses `all` if it is false. */
  readonly reader?: boolean;
  run(...params: SqlValue[]): unknown;
  all(...params: SqlValue[]): Record<string, SqlValue>[];
}

/** Options of `nodeStore`. */
export interface NodeStoreOptions extends Pick<SqliteOptions, "markerDirectory"> {
  /** Default: `node:sqlite`. */
  readonly database?: SqliteClass | undefined;
  /** If it changes, the store counts as a copy. Default: the directory's real path. Set a constant if you move the directory. */
  readonly installation?: string | undefined;
}

const preparedMax = 100;

/** Returns a store for the `store` option of `Client.open`. It creates the directory, which only its owner can read. */
export function nodeStore(directory: string, options: NodeStoreOptions = {}): SqliteStore {
  const driver = nodeSqlite(options.database);
  if (typeof directory !== "string" || !directory)
    throw new ParleyError("bad_request", `invalid store directory ${JSON.stringify(directory)}`);
  try {
    mkdirSync(directory, { recursive: true, mode: 0o700 });
    directory = realpathSync(directory);
  } catch (e) {
    throw failureOf(directory, e);
  }
  const { markerDirectory, installation = directory } = options;
  return new SqliteStore({ driver, directory, markerDirectory: markerDirectory && resolve(markerDirectory), installation });
}

/** Returns a driver for a synchronous SQLite class; by default that of `node:sqlite`. */
export function nodeSqlite(database?: SqliteClass): SqlDriver {
  const Class = database ?? (process.getBuiltinModule("node:sqlite") as { DatabaseSync: SqliteClass } | undefined)?.DatabaseSync;
  if (!Class)
    throw new ParleyError("unsupported", `Node ${process.versions.node} has no node:sqlite; use Node 26 or later, or pass a SQLite class`);
  return {
    openDatabase: (path) =>
      coded(() => {
        mkdirSync(dirname(path), { recursive: true, mode: 0o700 });
        try {
          closeSync(openSync(path, "wx", 0o600)); // never an existing file: closing it would drop this process's locks
        } catch (e) {
          if ((e as { code?: unknown }).code !== "EEXIST") throw e;
        }
        return connectionOf(new Class(resolve(path)));
      }),
    deleteDatabase: (path) =>
      coded(() => {
        for (const suffix of ["-wal", "-shm", "-journal", ""]) rmSync(path + suffix, { force: true });
      }),
  };
}

function connectionOf(db: InstanceType<SqliteClass>): SqlDatabase {
  const cache = new Map<string, Prepared>();
  const prepare = (sql: string): Prepared => {
    if (sql.startsWith("PRAGMA")) return db.prepare(sql) as Prepared; // some take effect when they are prepared
    if (cache.size >= preparedMax) cache.clear();
    if (!cache.has(sql)) cache.set(sql, db.prepare(sql) as Prepared);
    return cache.get(sql)!;
  };
  return {
    async run(statements) {
      await coded(() => {
        db.exec("BEGIN IMMEDIATE");
        try {
          for (const { sql, params } of statements) prepare(sql).run(...params);
          db.exec("COMMIT");
        } catch (e) {
          try {
            db.exec("ROLLBACK");
          } catch {
            // SQLite rolls back by itself after some errors.
          }
          throw e;
        }
      });
      await new Promise(setImmediate); // so that the next transaction takes everything that arrived meanwhile
    },
    query: (sql, params) =>
      coded(() => {
        const prepared = prepare(sql);
        if (prepared.reader !== false) return prepared.all(...params).map((row) => Object.values(row).map(plain));
        prepared.run(...params);
        return [];
      }),
    close: () => coded(() => void db.close()),
  };
}

/** A Buffer differs from a Uint8Array in `slice` and in JSON. */
const plain = (v: SqlValue): SqlValue => (Buffer.isBuffer(v) ? new Uint8Array(v.buffer, v.byteOffset, v.length) : v);

async function coded<T>(call: () => T): Promise<T> {
  try {
    return call();
  } catch (e) {
    throw Object.assign(e as Error, { resultCode: (e as { errcode?: unknown }).errcode });
  }
}
