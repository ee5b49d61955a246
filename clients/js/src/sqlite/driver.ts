/** A parameter or a column. Numbers are safe integers. Strings have no NUL and no surrogates. Bytes are never empty. */
export type SqlValue = null | number | string | Uint8Array;

/** One statement with its positional parameters, at most 999. */
export interface SqlStatement {
  readonly sql: string;
  readonly params: readonly SqlValue[];
}

/**
 * One connection to a SQLite database, version 3.18 or later. It gets one call at a time. The stores set
 * the pragmas. A call rejects with an error whose `resultCode` is SQLite's primary or extended result code.
 */
export interface SqlDatabase {
  /**
   * Runs statements that return no rows between `BEGIN IMMEDIATE` and `COMMIT`.
   * After a failure, it rolls back and rejects with the first error.
   */
  run(statements: readonly SqlStatement[]): Promise<void>;
  /** Runs a `SELECT` or a `PRAGMA` outside a transaction, and returns its rows, if any. No row exceeds 1 MB. */
  query(sql: string, params: readonly SqlValue[]): Promise<SqlValue[][]>;
  close(): Promise<void>;
}

/** Opens and deletes the databases of the SQLite stores. */
export interface SqlDriver {
  /** Opens a new connection, and creates the file and its directory if needed. It never deletes a damaged file. */
  openDatabase(path: string): Promise<SqlDatabase>;
  /** Deletes a database with its `-wal`, `-shm` and `-journal` files. Files that do not exist are ignored. */
  deleteDatabase(path: string): Promise<void>;
}

/** Where a device keeps its data. */
export interface SqliteOptions {
  readonly driver: SqlDriver;
  /** Holds `messages.db` and `keys.db`. Each user needs a directory of their own. */
  readonly directory: string;
  /**
   * Holds `messages-marker.db` and `keys-marker.db`, by which a restored or copied store is detected. It must be left out
   * of backups, must not be a cache that the system clears, and must belong to this store alone. Default: `directory`.
   */
  readonly markerDirectory?: string | undefined;
  /** Identifies this installation, such as a value in a keychain that is never backed up. If it changes, the store counts as a copy. */
  readonly installation?: string | undefined;
}
