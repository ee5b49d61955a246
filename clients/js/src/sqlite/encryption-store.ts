import type { EncryptionStore } from "../encryption/store.js";
import { randomHex, textOf, utf8 } from "../wire/bytes.js";
import { Database, type Schema } from "./database.js";
import type { SqliteOptions, SqlStatement, SqlValue } from "./driver.js";
import { SALVAGE } from "./salvage.js";
import { put, remove, select, statement } from "./statements.js";

export const keysSchema: Schema = {
  name: "keys",
  applicationId: 0x506c794b,
  version: 1,
  tables: ["records (key TEXT PRIMARY KEY NOT NULL, value BLOB)"],
};

export const removeRecords = (prefix: string): SqlStatement =>
  statement("DELETE FROM records WHERE key >= ? AND key < ?", prefix, prefix + "\x7f");

/**
 * Keeps this device's keys and its decrypted messages in `keys.db`. If the file is a restored
 * copy, `open` deletes the keys and keeps the messages. `SqliteStore` comes with one.
 */
export class SqliteEncryptionStore implements EncryptionStore {
  readonly #database: Database;

  constructor(options: SqliteOptions) {
    this.#database = new Database(options, keysSchema);
  }

  open(): Promise<void> {
    const database = this.#database;
    return database.exclusive(() =>
      database.open(async (restored) => {
        if (restored) await database.renew(await this.#withoutKeys());
      }),
    );
  }

  /** The layout is that of encryption/vault.ts, which generates keys when it finds none. */
  async #withoutKeys(): Promise<SqlStatement[]> {
    const records = await this.#read("device", "device\0", 1);
    return [
      ...["mls/", "account/", SALVAGE].map(removeRecords),
      ...put(
        "records",
        records.map(([key, value]) => [key, utf8(JSON.stringify({ ...(JSON.parse(textOf(value)) as object), device: randomHex(16) }))]),
      ),
    ];
  }

  read(from: string, to: string, max: number): Promise<[key: string, value: Uint8Array][]> {
    return this.#database.exclusive(() => this.#read(from, to, max));
  }

  async #read(from: string, to: string, max: number): Promise<[string, Uint8Array][]> {
    // A limit that ends with NUL means "just after". No key has one, and not every driver can pass it.
    const [low, high] = [from.split("\0")[0]!, to.split("\0")[0]!];
    const rows = await select(this.#database.sql, "records", {
      from: [low === from ? ">=" : ">", low],
      where: high === to ? "key < ?" : "key <= ?",
      params: [high],
      max,
    });
    return rows.map(([key, value]) => [key as string, (value as Uint8Array | null) ?? new Uint8Array()]);
  }

  write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void> {
    const rows: SqlValue[][] = [];
    const deleted: string[] = [];
    changes.forEach((value, key) => (value ? rows.push([key, value.length > 0 ? value : null]) : deleted.push(key)));
    return this.#database.exclusive(() => this.#database.write([...remove("records", deleted), ...put("records", rows)]));
  }

  close(): Promise<void> {
    return this.#database.exclusive(() => this.#database.close());
  }

  erase(): Promise<void> {
    return this.#database.exclusive(() => this.#database.erase());
  }
}
