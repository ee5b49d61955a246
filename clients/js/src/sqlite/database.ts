import { ParleyError, StoreError } from "../index.js";
import { randomHex } from "../wire/bytes.js";
import type { SqlDatabase, SqliteOptions, SqlStatement } from "./driver.js";
import { toJson } from "./encoding.js";
import { Damaged, failureOf, Foreign } from "./failure.js";
import { Marker, type Mark } from "./marker.js";
import { statement } from "./statements.js";

export interface Schema {
  /** The file's name without `.db`. */
  readonly name: string;
  readonly applicationId: number;
  readonly version: number;
  readonly tables: readonly string[];
}

const pragmas = [
  "journal_mode = WAL",
  "synchronous = FULL",
  "fullfsync = ON",
  "checkpoint_fullfsync = ON",
  "secure_delete = ON",
  "cell_size_check = ON",
];
const stateTable =
  "state (row INTEGER PRIMARY KEY, id TEXT NOT NULL, installation TEXT NOT NULL, owner TEXT NOT NULL, commits INTEGER NOT NULL)";
/** How long deleted and replaced data can stay in the files, in milliseconds. */
const checkpointAfter = 1_000;

/**
 * One database file with what both stores need: the version check, one owner at a time, detection of
 * older copies, and removal of deleted data. Call its other methods only within `exclusive`.
 */
export class Database {
  readonly path: string;
  readonly #options: SqliteOptions;
  readonly #schema: Schema;
  readonly #marker: Marker;
  #db: SqlDatabase | undefined;
  #owner = "";
  #mark: Mark = { id: "", commits: 0 };
  #markerBehind = false;
  #queue: Promise<unknown> = Promise.resolve();
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(options: SqliteOptions, schema: Schema) {
    const { driver, directory, markerDirectory = directory } = options;
    for (const path of [directory, markerDirectory]) {
      if (typeof path !== "string" || !path || path.includes("\0"))
        throw new ParleyError("bad_request", `invalid store directory ${JSON.stringify(path)}`);
    }
    this.path = `${directory}/${schema.name}.db`;
    this.#options = options;
    this.#schema = schema;
    this.#marker = new Marker(driver, `${markerDirectory}/${schema.name}-marker.db`);
  }

  /** Runs a task after the earlier ones, and gives its errors their codes. */
  exclusive<T>(task: () => Promise<T>): Promise<T> {
    const result = this.#queue.then(task).catch((e: unknown) => Promise.reject(failureOf(this.path, e)));
    this.#queue = result.catch(() => {});
    return result;
  }

  get sql(): SqlDatabase {
    if (!this.#db) throw new StoreError("store_broken", `${this.path} is closed`);
    return this.#db;
  }

  /**
   * Takes the database over, and calls `then`. If it is `restored`, that must call `renew` before any `write`.
   * A failure closes the database.
   */
  async open<T>(then: (restored: boolean) => Promise<T>): Promise<T> {
    try {
      let empty = await this.#connect();
      if (!empty && (await this.#value("SELECT owner FROM state")) === "") {
        await this.erase(); // a process was killed while it erased the file
        empty = await this.#connect();
      }
      return await then(await this.#takeOver(empty));
    } catch (e) {
      await this.close().catch(() => {});
      throw e;
    }
  }

  /** Opens the file without changing it, and returns whether it is empty. */
  async #connect(): Promise<boolean> {
    await this.close();
    this.#db = await this.#options.driver.openDatabase(this.path);
    await this.#value("PRAGMA busy_timeout = 5000");
    if ((await this.#value("SELECT count(*) FROM sqlite_master WHERE name != 'android_metadata'")) === 0) return true;
    const { name, applicationId, version } = this.#schema;
    if ((await this.#value("PRAGMA application_id")) !== applicationId) {
      const tables = await this.sql.query("SELECT sql FROM sqlite_master WHERE name = 'state'", []);
      throw tables[0]?.[0] === "CREATE TABLE " + stateTable
        ? new Damaged(this.path, `it is not Parley's ${name} database`)
        : new Foreign(this.path);
    }
    const found = Number(await this.#value("PRAGMA user_version"));
    if (found > version)
      throw new ParleyError("unsupported", `${this.path} has format ${found}, but this SDK reads format ${version}; upgrade the SDK`);
    return false;
  }

  async #takeOver(empty: boolean): Promise<boolean> {
    const db = this.sql;
    const { applicationId, version, tables } = this.#schema;
    const before = await this.#marker.open();
    if (empty && before?.commits && (await this.#value("PRAGMA application_id")) === 0)
      throw new Damaged(this.path, "it was emptied or deleted");
    for (const pragma of pragmas) await db.query("PRAGMA " + pragma, []);
    this.#owner = randomHex(16);
    await db.run([
      ...(empty
        ? [
            ...[stateTable, ...tables].map((table) => statement("CREATE TABLE IF NOT EXISTS " + table)),
            statement(`PRAGMA application_id = ${applicationId}`),
            statement(`PRAGMA user_version = ${version}`),
            statement("INSERT OR IGNORE INTO state VALUES (1, ?, ?, '', 0)", randomHex(16), this.#installation),
          ]
        : []),
      statement("UPDATE state SET owner = ?", this.#owner),
    ]);
    this.#checkpointSoon(); // the last owner may have been killed before its checkpoint
    // Until the takeover, the last owner could still set the marker. It is read before the state, which it follows.
    const marked = await this.#marker.read();
    const [state] = await db.query("SELECT id, installation, commits FROM state", []);
    if (!state) throw new Damaged(this.path, "its state is missing");
    const mark = (this.#mark = { id: String(state[0]), commits: Number(state[2]) });
    const current = marked?.id === mark.id && marked.commits <= mark.commits && state[1] === this.#installation;
    this.#markerBehind = current && marked.commits < mark.commits;
    if (current) return false;
    if (mark.commits > 0) return true;
    // It holds nothing, so it is new unless the marker knows of commits.
    if (marked?.commits) return true;
    if (state[1] === this.#installation) await this.#marker.set(mark);
    else await this.renew([]);
    return false;
  }

  get #installation(): string {
    return toJson(this.#options.installation ?? "");
  }

  /** Gives a restored database a new identity. A crash before the marker is set leaves it restored, which is safe. */
  async renew(statements: readonly SqlStatement[]): Promise<void> {
    const id = randomHex(16);
    await this.#commit([...statements, statement("UPDATE state SET id = ?, installation = ?", id, this.#installation)]);
    await this.#marker.set((this.#mark = { ...this.#mark, id }));
  }

  /** Commits durably. A failure changes nothing. */
  async write(statements: readonly SqlStatement[]): Promise<void> {
    if (this.#db && this.#markerBehind) await this.#marker.raise(this.#mark);
    await this.#commit(statements);
    // The commit stands, so a failure here fails the next write.
    this.#markerBehind = await this.#marker.raise(this.#mark).then(
      () => false,
      () => true,
    );
  }

  async #commit(statements: readonly SqlStatement[]): Promise<void> {
    const db = this.sql;
    const commits = this.#mark.commits + 1;
    try {
      // With another owner, this violates NOT NULL and so aborts the transaction.
      await db.run([statement("UPDATE state SET commits = CASE owner WHEN ? THEN ? END", this.#owner, commits), ...statements]);
    } catch (e) {
      const owner = await this.#value("SELECT owner FROM state").catch(() => this.#owner);
      if (owner === "") throw new StoreError("erased", `${this.path} was erased`);
      if (owner !== this.#owner) throw new StoreError("replaced", `another client has opened ${this.path}`);
      if (failureOf(this.path, e).code === "store_full") await this.#checkpoint(); // frees the space of the WAL
      throw e;
    }
    this.#mark = { id: this.#mark.id, commits };
    this.#checkpointSoon();
  }

  #checkpointSoon(): void {
    this.#timer ??= setTimeout(() => void this.exclusive(() => this.#checkpoint()), checkpointAfter);
  }

  /** Until a checkpoint, the WAL and the main file hold older versions of the pages. After a failure, the next write schedules another. */
  async #checkpoint(): Promise<void> {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    await this.#db?.query("PRAGMA wal_checkpoint(TRUNCATE)", []).catch(() => {});
  }

  async #value(sql: string): Promise<unknown> {
    return (await this.sql.query(sql, []))[0]?.[0];
  }

  /** Reads the whole file with SQLite's checks and then with `read`, and returns whether it is damaged. Other failures reject. */
  async isDamaged(read: () => Promise<unknown>): Promise<boolean> {
    try {
      return await this.open(async () => {
        if ((await this.#value("PRAGMA integrity_check(1)")) !== "ok") return true;
        await read();
        return false;
      });
    } catch (e) {
      if (failureOf(this.path, e) instanceof Damaged) return true;
      throw e;
    } finally {
      await this.close();
    }
  }

  async close(): Promise<void> {
    if (this.#timer !== undefined) await this.#checkpoint();
    const db = this.#db;
    this.#db = undefined;
    await Promise.all([db?.close(), this.#marker.close()]);
  }

  async erase(): Promise<void> {
    // Stops any other client that has the file open. A damaged file is deleted all the same.
    const failure = await this.#connect()
      .then(() => this.sql.run([statement("UPDATE state SET owner = ''")]))
      .catch((e: unknown) => e);
    await this.close();
    await this.#marker.erase();
    if (!(failure instanceof Foreign)) await this.#options.driver.deleteDatabase(this.path);
  }
}
