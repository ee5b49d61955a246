import type { SqlDatabase, SqlDriver } from "./driver.js";
import { Damaged, failureOf } from "./failure.js";
import { statement } from "./statements.js";

/** Which database a marker belongs to, and how many commits that had. */
export interface Mark {
  readonly id: string;
  readonly commits: number;
}

/** With a fixed width, an update overwrites a few bytes in place. So it needs no journal and no disk space. */
const fixed = (n: number): string => String(n).padStart(16, "0");

/**
 * A small database outside backups that follows the commit count of a store's database. It is
 * raised after each commit, so a database with fewer commits is an older copy. Raising is not
 * synced: a power failure can only leave the marker behind, which is not taken for a restore.
 */
export class Marker {
  readonly #driver: SqlDriver;
  readonly #path: string;
  #db: SqlDatabase | undefined;

  constructor(driver: SqlDriver, path: string) {
    this.#driver = driver;
    this.#path = path;
  }

  /** Returns the mark. A damaged marker is replaced by an empty one. */
  async open(): Promise<Mark | undefined> {
    try {
      return await this.#open();
    } catch (e) {
      const failure = failureOf(this.#path, e);
      if (!(failure instanceof Damaged)) throw failure;
      await this.erase();
      return this.#open();
    }
  }

  async #open(): Promise<Mark | undefined> {
    const db = (this.#db = await this.#driver.openDatabase(this.#path));
    for (const pragma of ["busy_timeout = 5000", "journal_mode = MEMORY", "synchronous = OFF"]) await db.query("PRAGMA " + pragma, []);
    return this.read();
  }

  async read(): Promise<Mark | undefined> {
    const db = this.#db!;
    if ((await db.query("SELECT name FROM sqlite_master WHERE name = 'marker'", [])).length === 0) return undefined;
    const [row] = await db.query("SELECT id, commits FROM marker", []);
    return row && { id: String(row[0]), commits: Number(row[1]) };
  }

  /** Sets the mark durably. */
  async set({ id, commits }: Mark): Promise<void> {
    const db = this.#db!;
    for (const pragma of ["fullfsync = ON", "synchronous = FULL"]) await db.query("PRAGMA " + pragma, []);
    await db.run([
      statement("CREATE TABLE IF NOT EXISTS marker (id TEXT NOT NULL, commits TEXT NOT NULL)"),
      statement("DELETE FROM marker"),
      statement("INSERT INTO marker VALUES (?, ?)", id, fixed(commits)),
    ]);
    await db.query("PRAGMA synchronous = OFF", []);
  }

  /** The conditions stop a process that has just lost the store from lowering the mark. */
  raise({ id, commits }: Mark): Promise<void> {
    return this.#db!.run([statement("UPDATE marker SET commits = ? WHERE id = ? AND commits < ?", fixed(commits), id, fixed(commits))]);
  }

  async close(): Promise<void> {
    const db = this.#db;
    this.#db = undefined;
    await db?.close();
  }

  async erase(): Promise<void> {
    await this.close();
    await this.#driver.deleteDatabase(this.#path);
  }
}
