// Turns the errors of a driver into the SDK's.
import { ParleyError, StoreError } from "../index.js";

/** The file's contents are wrong, so trying again cannot help. */
export class Damaged extends StoreError {
  constructor(path: string, reason: string, cause?: unknown) {
    super("store_broken", `${path} is damaged: ${reason}`, cause);
  }
}

/** The file is a sound database of another program, so it is never changed or deleted. */
export class Foreign extends ParleyError {
  constructor(path: string) {
    super("bad_request", `${path} is another program's database; give the store a directory of its own`);
  }
}

const BUSY = 5;
const CORRUPT = 11;
const FULL = 13;
const NOTADB = 26;
/** SQLite could not grow the WAL index, which is how a full disk shows when a database is opened. */
const IOERR_SHMSIZE = 4874;

/** For drivers that pass on only SQLite's message. */
const messages: readonly (readonly [number, RegExp])[] = [
  [FULL, /database or disk is full|ENOSPC|SQLITE_IOERR_SHMSIZE/],
  [CORRUPT, /disk image is malformed|malformed database schema|no such (table|column)|unsupported file format/],
  [NOTADB, /is not a database/],
  [BUSY, /database is locked/],
];

export function failureOf(path: string, cause: unknown): ParleyError {
  if (cause instanceof ParleyError) return cause;
  const { resultCode, code, message } = Object(cause) as { resultCode?: unknown; code?: unknown; message?: unknown };
  const reason = String(message ?? cause);
  const primary = resultCode === IOERR_SHMSIZE ? FULL : Number(resultCode) & 0xff;
  const is = (wanted: number) =>
    primary === wanted || messages.some(([n, pattern]) => n === wanted && pattern.test(`${String(code)} ${reason}`));
  if (is(FULL)) return new StoreError("store_full", `cannot write ${path}: the disk is full`, cause);
  if (is(CORRUPT) || is(NOTADB)) return new Damaged(path, reason, cause);
  if (is(BUSY)) return new StoreError("replaced", `${path} is locked by another process`, cause);
  return new StoreError("store_broken", `${path}: ${reason}`, cause);
}
