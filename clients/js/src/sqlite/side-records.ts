import type { SideRecords } from "../store.js";
import type { Database } from "./database.js";
import type { SqlValue } from "./driver.js";
import { put, remove, statement } from "./statements.js";

/** The first write creates the table, so the file's format number stays, and older SDKs still open it. */
const createTable = "CREATE TABLE IF NOT EXISTS side (key TEXT PRIMARY KEY NOT NULL, value BLOB)";

/** The side records in `messages.db`. A host keeps files on its disk, so its values are far below Android's limit for a row. */
export function sideRecordsOf(database: Database): SideRecords {
  const read = (column: string, prefix: string): Promise<SqlValue[]> =>
    database.exclusive(async () => {
      const tables = await database.sql.query("SELECT name FROM sqlite_master WHERE name = 'side'", []);
      if (tables.length === 0) return [];
      const rows = await database.sql.query(`SELECT ${column} FROM side WHERE key >= ? AND key < ?`, [prefix, prefix + "\x7f"]);
      return rows.map((row) => row[0]!);
    });
  return {
    keys: async (prefix) => (await read("key", prefix)) as string[],
    values: async (prefix) => (await read("value", prefix)).map((value) => (value as Uint8Array | null) ?? new Uint8Array()),
    write(changes) {
      const rows: SqlValue[][] = [];
      const deleted: string[] = [];
      changes.forEach((value, key) => (value ? rows.push([key, value.length > 0 ? value : null]) : deleted.push(key)));
      return database.exclusive(() => database.write([statement(createTable), ...remove("side", deleted), ...put("side", rows)]));
    },
  };
}
