// The downloaded files that a client keeps across restarts.
import { safeType } from "../file-types.js";
import type { SideRecords } from "../store.js";
import { randomHex, textOf, toHex, utf8 } from "../wire/bytes.js";
import type { Disk } from "./disk.js";
import type { DocumentName } from "./documents.js";
import type { LocalFile } from "./host.js";

const PREFIX = "cache/";
const filesMax = 1_000;
/** A use is stored only if the last stored one is older, because each write costs a sync. */
const useLasts = 3_600_000;

/** Which attachment a file is. `seq` is 0 if its message is unknown. */
export interface Source {
  readonly conversation: string;
  readonly media: string;
  readonly seq: number;
  readonly document?: DocumentName | undefined;
}

interface Entry extends Source {
  /** Without the directory, which moves when iOS updates an app. A document has a subdirectory, so that it can keep its name. */
  readonly name: string;
  readonly type: string;
  readonly size: number;
  readonly sha256: string;
  /** Milliseconds since 1970. */
  used: number;
}

/**
 * Each file has a side record, which is written before the file appears and deleted after it is gone. So a kill leaves no file
 * without a record. A record whose file is missing or damaged is found when it is used.
 */
export class FileCache {
  readonly #disk: Disk;
  readonly #records: SideRecords;
  readonly #bytesMax: number;
  /** The one used least recently first. */
  readonly #entries = new Map<string, Entry>();
  readonly #hashed = new WeakSet<Entry>();
  #loading: Promise<void> | undefined;

  constructor(disk: Disk, records: SideRecords, bytesMax: number) {
    this.#disk = disk;
    this.#records = records;
    this.#bytesMax = bytesMax;
  }

  #loaded(): Promise<void> {
    this.#disk.check();
    return (this.#loading ??= this.#load());
  }

  async #load(): Promise<void> {
    const entries = (await this.#records.values(PREFIX)).map((value) => JSON.parse(textOf(value)) as Entry);
    if (entries.length === 0) await this.#disk.remove(this.#disk.cacheDirectory); // a repair of the store loses the records
    for (const entry of entries.sort((a, b) => a.used - b.used)) await this.#insert(entry);
    await this.#trim();
  }

  async sources(): Promise<Source[]> {
    await this.#loaded();
    return [...this.#entries.values()];
  }

  async get(conversation: string, media: string): Promise<LocalFile | undefined> {
    await this.#loaded();
    const key = conversation + media;
    const entry = this.#entries.get(key);
    if (!entry) return undefined;
    if (!(await this.#isIntact(entry).catch(() => false))) await this.#drop(entry);
    if (this.#entries.get(key) !== entry) return undefined;
    this.#entries.delete(key);
    this.#entries.set(key, entry);
    if (Date.now() - entry.used > useLasts) {
      entry.used = Date.now();
      this.#store(entry).catch(() => {}); // a full disk must not hide the file
    }
    return this.#fileOf(entry);
  }

  /** Checks the hash at the first use in each process, and afterwards the size. */
  async #isIntact(entry: Entry): Promise<boolean> {
    const { path } = this.#fileOf(entry);
    if (this.#hashed.has(entry)) return (await this.#disk.size(path)) === entry.size;
    if (toHex((await this.#disk.digest(path)).sha256) !== entry.sha256) return false;
    this.#hashed.add(entry);
    return true;
  }

  /** Moves a whole file into the cache. After a failure, the file is deleted. */
  async add({ conversation, media, seq }: Source, file: LocalFile): Promise<LocalFile> {
    const disk = this.#disk;
    try {
      await this.#loaded();
      const { size, sha256 } = await disk.digest(file.path);
      const { type, extension } = safeType(file.type);
      const entry = {
        conversation,
        media,
        seq,
        name: `${randomHex(12)}.${extension}`,
        type,
        size,
        sha256: toHex(sha256),
        used: Date.now(),
      };
      await disk.call("creating a directory", (files) => files.makeDirectory(disk.cacheDirectory));
      await this.#store(entry);
      await disk.call("renaming a file", (files) => files.rename(file.path, this.#fileOf(entry).path));
      this.#hashed.add(entry);
      await this.#insert(entry);
      await this.#trim();
      return this.#fileOf(entry);
    } catch (e) {
      await disk.remove(file.path);
      disk.check();
      throw e;
    }
  }

  /** Gives a cached document its name. If the file system refuses that, as a JVM in an ASCII locale does, it gets an ASCII one. */
  async name({ conversation, media, document }: Source): Promise<LocalFile | undefined> {
    const key = conversation + media;
    const old = this.#entries.get(key);
    if (!old || !document || old.name.includes("/")) return undefined;
    const disk = this.#disk;
    for (const name of new Set([document.name, document.name.replace(/[^\w.-]/g, "_")])) {
      const directory = randomHex(12);
      const entry = { ...old, name: `${directory}/${name}`, type: document.type };
      try {
        await this.#store(entry);
        await disk.call("creating a directory", (files) => files.makeDirectory(`${disk.cacheDirectory}/${directory}`));
        await disk.call("renaming a file", (files) => files.rename(this.#fileOf(old).path, this.#fileOf(entry).path));
        await this.#insert(entry);
        return this.#fileOf(entry);
      } catch {
        await this.#drop(entry);
      }
    }
    return undefined;
  }

  async delete(conversation: string, media: string): Promise<void> {
    await this.#loaded();
    const entry = this.#entries.get(conversation + media);
    if (entry) await this.#drop(entry);
  }

  #fileOf({ name, type, size }: Entry): LocalFile {
    return { path: `${this.#disk.cacheDirectory}/${name}`, type, size };
  }

  #store(entry: Entry): Promise<void> {
    return this.#records.write(new Map([[PREFIX + entry.name, utf8(JSON.stringify(entry))]]));
  }

  async #insert(entry: Entry): Promise<void> {
    const old = this.#entries.get(entry.conversation + entry.media);
    this.#entries.set(entry.conversation + entry.media, entry);
    if (old) await this.#drop(old);
  }

  async #drop(entry: Entry): Promise<void> {
    const key = entry.conversation + entry.media;
    if (this.#entries.get(key) === entry) this.#entries.delete(key);
    try {
      await this.#disk.call("deleting a file", (files) => files.remove(`${this.#disk.cacheDirectory}/${entry.name.split("/")[0]}`));
      await this.#records.write(new Map([[PREFIX + entry.name, undefined]]));
    } catch {
      // The record stays, so the next start finds the file again.
    }
  }

  /** The newest file stays, whatever its size. */
  async #trim(): Promise<void> {
    const entries = [...this.#entries.values()];
    const dropping: Promise<void>[] = [];
    let bytes = entries.reduce((sum, entry) => sum + entry.size, 0);
    for (const entry of entries.slice(0, -1)) {
      if (this.#entries.size <= filesMax && bytes <= this.#bytesMax) break;
      bytes -= entry.size;
      dropping.push(this.#drop(entry));
    }
    await Promise.all(dropping);
  }
}
