// The stores' SQL driver, on expo-sqlite. Its errors have no result code, so the stores go by SQLite's message.
import type { SqlDatabase, SqlStatement, SqlValue } from "@parleychat/client/sqlite";
import { openDatabaseAsync, type SQLiteDatabase, type SQLiteStatement } from "expo-sqlite";
import { files } from "./files.ts";
import { nameOf, parentOf, urlOf } from "./paths.ts";

const statementsMax = 64;

export async function openDatabase(path: string): Promise<SqlDatabase> {
  // Both platforms parse the directory as a URL, and iOS would not decode a bare path with a space.
  return new Database(await openDatabaseAsync(nameOf(path), { useNewConnection: true }, urlOf(parentOf(path))));
}

/** expo-sqlite's own function would leave the write-ahead log behind, with messages in it. */
export async function deleteDatabase(path: string): Promise<void> {
  for (const suffix of ["", "-wal", "-shm", "-journal"]) await files.remove(path + suffix);
}

class Database implements SqlDatabase {
  /** Prepared statements by their text, least recently used first. Each saves two native calls. */
  private readonly prepared = new Map<string, SQLiteStatement>();

  constructor(private readonly db: SQLiteDatabase) {}

  async run(statements: readonly SqlStatement[]): Promise<void> {
    await this.db.execAsync("BEGIN IMMEDIATE");
    try {
      for (const { sql, params } of statements) await this.query(sql, params);
      await this.db.execAsync("COMMIT");
    } catch (e) {
      await this.db.execAsync("ROLLBACK").catch(() => undefined); // after some errors, SQLite has rolled back already
      throw e;
    }
  }

  async query(sql: string, params: readonly SqlValue[]): Promise<SqlValue[][]> {
    const statement = this.prepared.get(sql) ?? (await this.db.prepareAsync(sql));
    this.prepared.delete(sql);
    let reusable = false;
    try {
      const result = await statement.executeForRawResultAsync<Record<string, SqlValue>>([...params]);
      const rows = await result.getAllAsync();
      reusable = !sql.startsWith("PRAGMA"); // some take effect when they are prepared
      return rows;
    } finally {
      if (reusable) await this.keep(sql, statement);
      else await statement.finalizeAsync().catch(() => undefined); // it repeats the statement's error
    }
  }

  async close(): Promise<void> {
    for (const statement of this.prepared.values()) await statement.finalizeAsync();
    this.prepared.clear();
    await this.db.closeAsync();
  }

  private async keep(sql: string, statement: SQLiteStatement): Promise<void> {
    this.prepared.set(sql, statement);
    if (this.prepared.size <= statementsMax) return;
    const [text, oldest] = this.prepared.entries().next().value!;
    this.prepared.delete(text);
    await oldest.finalizeAsync();
  }
}
