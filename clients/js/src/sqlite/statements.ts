// Builds statements within the limits of Android's SQLite: 999 parameters, and 2 MB for a row of a result.
import type { SqlDatabase, SqlStatement, SqlValue } from "./driver.js";

const rowsPerStatement = 200;
const rowsPerQuery = 1_000;
/** The characters or bytes of a value that one row returns. A character has at most three bytes. */
const pieceSize = 256 * 1024;

export const statement = (sql: string, ...params: SqlValue[]): SqlStatement => ({ sql, params });

function batches<T>(all: readonly T[]): T[][] {
  const found: T[][] = [];
  for (let i = 0; i < all.length; i += rowsPerStatement) found.push(all.slice(i, i + rowsPerStatement));
  return found;
}

const repeat = (text: string, n: number): string => (text + ",").repeat(n).slice(0, -1);

export function put(table: string, rows: readonly SqlValue[][]): SqlStatement[] {
  return batches(rows).map((batch) =>
    statement(
      `INSERT OR REPLACE INTO ${table} VALUES ${repeat(`(${repeat("?", batch[0]!.length)})`, batch.length)}`,
      ...([] as SqlValue[]).concat(...batch),
    ),
  );
}

export function remove(table: string, keys: readonly SqlValue[], column = "key"): SqlStatement[] {
  return batches(keys).map((batch) => statement(`DELETE FROM ${table} WHERE ${column} IN (${repeat("?", batch.length)})`, ...batch));
}

/** Conditions on a table with the columns `key` and `value`. */
export interface Selection {
  /** The lower limit of `key`, such as `[">=", 1]`. */
  readonly from: readonly [operator: ">" | ">=", key: SqlValue];
  readonly where?: string;
  readonly params?: readonly SqlValue[];
  readonly max?: number;
}

/** Returns keys and values in key order. Large results and large values take several queries. */
export async function select(
  db: SqlDatabase,
  table: string,
  { from, where = "1", params = [], max = Infinity }: Selection,
): Promise<[SqlValue, SqlValue][]> {
  const found: [SqlValue, SqlValue][] = [];
  while (max - found.length >= 1) {
    const limit = Math.floor(Math.min(max - found.length, rowsPerQuery));
    const rows = await db.query(
      `SELECT key, substr(value, 1, ${pieceSize}) FROM ${table} WHERE key ${from[0]} ? AND ${where} ORDER BY key LIMIT ?`,
      [from[1], ...params, limit],
    );
    for (const row of rows as [SqlValue, string | Uint8Array | null][]) {
      if (row[1]?.length === pieceSize) row[1] = await whole(db, `FROM ${table} WHERE key = ? AND ${where}`, [row[0], ...params], row[1]);
      found.push(row);
    }
    if (rows.length < limit) break;
    from = [">", rows[rows.length - 1]![0]!];
  }
  return found;
}

async function whole(
  db: SqlDatabase,
  source: string,
  params: readonly SqlValue[],
  first: string | Uint8Array,
): Promise<string | Uint8Array> {
  const size = (await db.query(`SELECT length(value) ${source}`, params))[0]![0] as number;
  const pieces = [first];
  for (let at = pieceSize; at < size; at += pieceSize) {
    pieces.push((await db.query(`SELECT substr(value, ?, ${pieceSize}) ${source}`, [at + 1, ...params]))[0]![0] as string | Uint8Array);
  }
  if (typeof first === "string") return pieces.join("");
  const bytes = new Uint8Array(size);
  pieces.forEach((piece, i) => bytes.set(piece as Uint8Array, i * pieceSize));
  return bytes;
}
