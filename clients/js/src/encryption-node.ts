// @parleychat/client/encryption/node: a durable store for the encryption layer.
/// <reference types="node" />
import { randomUUID } from "node:crypto";
import {
  closeSync,
  fdatasync,
  fdatasyncSync,
  fstatSync,
  fsyncSync,
  mkdirSync,
  openSync,
  readSync,
  renameSync,
  rmSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { crc32 } from "node:zlib";
import { SortedMap, type EncryptionStore } from "./encryption/store.js";
import { reasonOf } from "./errors.js";
import { StoreError } from "./index.js";

// The directory has two files. "keys.log" is MAGIC and a series of transactions, little-endian:
//
//   index length (4) | values length (4) | CRC-32 of both (4) | CRC-32 of the index (4) | index | values
//
// The index is a JSON array of [key, length, CRC-32 of the value], or [key] for a deletion. Once a
// transaction is durable, the values that it replaced are overwritten with zeros, because they are
// used keys and deleted messages. The log is rewritten at open and when most of it is unused.
//
// "owner" is replaced at open. A process whose open copy of it is unlinked has lost the store.
const MAGIC = Buffer.from("parley keys 1\n");
const HEADER = 16;
const ZEROS = Buffer.alloc(64 * 1024);
/** The unused bytes that never cause a rewrite, and the size of a rewrite's transactions. */
const slack = 4 * 1024 * 1024;

interface Place {
  readonly at: number;
  readonly size: number;
  readonly crc: number;
}

type Changes = Iterable<readonly [string, Uint8Array | undefined]>;

/** An open log file and the places of its current values. */
class Log {
  readonly places = new SortedMap<Place>();
  end = MAGIC.length;
  used = 0;

  constructor(readonly fd: number) {}

  /** Reads the indexes. It ignores a last transaction that a crash left incomplete. */
  load(): void {
    const { size } = fstatSync(this.fd);
    if (!this.#bytes(0, MAGIC.length).equals(MAGIC)) throw new Error("unknown file format");
    while (this.end + HEADER <= size) {
      const header = this.#bytes(this.end, HEADER);
      if (crc32(header.subarray(0, 8)) !== header.readUInt32LE(8)) {
        if (header.every((b) => b === 0) && !this.#hasHeaderAfter(size)) return;
        throw new Error(`invalid header at offset ${this.end}`);
      }
      let at = this.end + HEADER + header.readUInt32LE(0);
      const end = at + header.readUInt32LE(4);
      if (end > size) return;
      const index = this.#bytes(this.end + HEADER, header.readUInt32LE(0));
      if (crc32(index) !== header.readUInt32LE(12)) {
        if (end === size) return;
        throw new Error(`invalid index at offset ${this.end}`);
      }
      const entries = (JSON.parse(index.toString()) as [string, number?, number?][]).map(
        ([key, length, crc]) => [key, length === undefined ? undefined : { at: (at += length) - length, size: length, crc: crc! }] as const,
      );
      if (end === size && entries.some(([, p]) => p && crc32(this.#bytes(p.at, p.size)) !== p.crc)) return;
      for (const [key, place] of entries) this.#place(key, place);
      this.end = end;
    }
  }

  /** Whether a transaction follows a header of zeros, which then is damage and not an incomplete write. */
  #hasHeaderAfter(size: number): boolean {
    const rest = this.#bytes(this.end, size - this.end);
    for (let at = rest.indexOf('[["', HEADER + 1); at >= 0; at = rest.indexOf('[["', at + 1)) {
      if (crc32(rest.subarray(at - HEADER, at - 8)) === rest.readUInt32LE(at - 8)) return true;
    }
    return false;
  }

  value(place: Place): Uint8Array {
    const value = this.#bytes(place.at, place.size);
    if (crc32(value) !== place.crc) throw new Error(`invalid value at offset ${place.at}`);
    return value;
  }

  /** Appends a transaction, and returns the places of the values that it replaces. */
  append(changes: Changes): Place[] {
    const entries = [...changes].map(([key, value]) => ({ key, value, crc: value ? crc32(value) : 0 }));
    const index = Buffer.from(JSON.stringify(entries.map(({ key, value, crc }) => (value ? [key, value.length, crc] : [key]))));
    const bytes = Buffer.concat([ZEROS.subarray(0, HEADER), index, ...entries.flatMap((e) => e.value ?? [])]);
    bytes.writeUInt32LE(index.length, 0);
    bytes.writeUInt32LE(bytes.length - HEADER - index.length, 4);
    bytes.writeUInt32LE(crc32(bytes.subarray(0, 8)), 8);
    bytes.writeUInt32LE(crc32(index), 12);
    this.put(bytes, this.end);
    this.end += HEADER + index.length;
    return entries.flatMap(
      ({ key, value, crc }) => this.#place(key, value && { at: (this.end += value.length) - value.length, size: value.length, crc }) ?? [],
    );
  }

  put(bytes: Uint8Array, at: number): void {
    for (let done = 0; done < bytes.length;) done += writeSync(this.fd, bytes, done, bytes.length - done, at + done);
  }

  #place(key: string, place: Place | undefined): Place | undefined {
    const old = this.places.values.get(key);
    this.used += (place ? key.length + place.size : 0) - (old ? key.length + old.size : 0);
    this.places.set(key, place);
    return old;
  }

  #bytes(at: number, size: number): Buffer {
    const bytes = Buffer.alloc(size);
    readSync(this.fd, bytes, 0, size, at);
    return bytes;
  }
}

const sync = promisify(fdatasync);
/** A disk that syncs within this many milliseconds is synced in place. Handing that to the thread pool costs more CPU than the sync. */
const quickSync = 2;

/**
 * Keeps everything in a directory that only its owner can read. The files are not encrypted. Never
 * copy them or restore them from a backup: two copies would use the same keys twice.
 */
export class FileEncryptionStore implements EncryptionStore {
  readonly #directory: string;
  readonly #path: string;
  #log: Log | undefined;
  #owner: number | undefined;
  /** Whether the last sync was quick. */
  #quick = false;

  constructor(directory: string) {
    this.#directory = directory;
    this.#path = join(directory, "keys.log");
  }

  async open(): Promise<void> {
    await this.close();
    await this.#guarded(async () => {
      mkdirSync(this.#directory, { recursive: true, mode: 0o700 });
      const owner = join(this.#directory, "owner");
      const next = `${owner}.${randomUUID()}`;
      this.#owner = openSync(next, "wx", 0o600);
      renameSync(next, owner);
      try {
        this.#log = new Log(openSync(this.#path, "r"));
      } catch (e) {
        if (codeOf(e) !== "ENOENT") throw e;
      }
      this.#log?.load();
      this.#rewrite();
    });
  }

  read(from: string, to: string, max: number): Promise<[string, Uint8Array][]> {
    return this.#guarded(async () =>
      this.#opened()
        .places.range(from, to, max)
        .map(([key, place]) => [key, this.#opened().value(place)]),
    );
  }

  write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void> {
    return this.#guarded(async () => {
      const log = this.#opened();
      const replaced = log.append(changes);
      await this.#sync(log.fd);
      this.#checkOwner(); // after the write, so that the next owner has read whatever succeeded
      for (const { at, size } of replaced) log.put(size <= ZEROS.length ? ZEROS.subarray(0, size) : Buffer.alloc(size), at);
      if (log.end > 2 * log.used + slack) this.#rewrite();
    });
  }

  async close(): Promise<void> {
    for (const fd of [this.#log?.fd, this.#owner]) if (fd !== undefined) closeSync(fd);
    this.#log = this.#owner = undefined;
  }

  async erase(): Promise<void> {
    await this.close();
    for (const name of ["owner", "keys.log", "keys.log.new"]) rmSync(join(this.#directory, name), { force: true });
  }

  /** Either way the event loop gets a turn, so that the next transaction takes everything that arrived meanwhile. */
  async #sync(fd: number): Promise<void> {
    const [start, inPlace] = [performance.now(), this.#quick];
    if (inPlace) fdatasyncSync(fd);
    else await sync(fd);
    this.#quick = performance.now() - start < quickSync;
    if (inPlace) await new Promise(setImmediate);
  }

  /** Copies the current values to a new file, which replaces the log. */
  #rewrite(): void {
    const old = this.#log;
    this.#checkOwner();
    rmSync(this.#path + ".new", { force: true });
    const log = new Log(openSync(this.#path + ".new", "wx+", 0o600));
    try {
      log.put(MAGIC, 0);
      let batch: [string, Uint8Array][] = [];
      let size = 0;
      for (const [key, place] of old?.places.values ?? []) {
        batch.push([key, old!.value(place)]);
        size += place.size;
        if (size < slack) continue;
        log.append(batch);
        [batch, size] = [[], 0];
      }
      log.append(batch);
      log.append([]); // so that damage to the values above is not taken for an incomplete write
      fsyncSync(log.fd);
      this.#checkOwner();
      renameSync(this.#path + ".new", this.#path);
    } catch (e) {
      closeSync(log.fd);
      throw e;
    }
    this.#log = log;
    if (old) closeSync(old.fd);
    const directory = openSync(this.#directory, "r");
    try {
      fsyncSync(directory);
    } finally {
      closeSync(directory);
    }
  }

  #opened(): Log {
    if (!this.#log) throw new Error("the store is closed");
    return this.#log;
  }

  #checkOwner(): void {
    if (fstatSync(this.#owner!).nlink === 0) throw new StoreError("replaced", `another client has opened ${this.#directory}`);
  }

  /** Closes the store after a failure, because the file may then differ from the index in memory. */
  async #guarded<T>(run: () => Promise<T>): Promise<T> {
    try {
      return await run();
    } catch (e) {
      await this.close();
      if (e instanceof StoreError) throw e;
      throw new StoreError(codeOf(e) === "ENOSPC" ? "store_full" : "store_broken", `${this.#path}: ${reasonOf(e)}`, e);
    }
  }
}

const codeOf = (e: unknown): unknown => (e as { code?: unknown }).code;
