import { StoreError } from "../errors.js";
import type { Owner } from "../owner.js";
import type { MetaRecord } from "../store.js";
import { fromBase64, textOf, toBase64, utf8 } from "../wire/bytes.js";
import { MlsError } from "./mls-errors.js";
import { DEVICE_SCOPE, type Mls } from "./mls.js";
import type { EncryptionStore } from "./store.js";
import type { TimerClock, TimerClockRecord } from "./timer-clock.js";

// The keys of the store. Values are JSON, except the module's records.
//
//   device                       DeviceRecord
//   account/record               AccountRecord
//   account/part/SHA256          a part of an archive whose import has not ended
//   published                    when key packages were last made
//   clock                        TimerClockRecord
//   expiry/TIME/ID/SEQ           a message under a timer
//   room/ID                      RoomRecord; its presence pins the conversation as encrypted
//   mls/SCOPE/KEY                the module's records
//   c/ID/people                  People
//   c/ID/pending                 the request of the pending commit
//   c/ID/unsent/DIGEST           Unsent
//   c/ID/request/KEY             Request: what the device with that signature key wants resent
//   c/ID/answer/ENTRY            Answer: a resend that has not been opened
//   c/ID/message/SEQ             Plaintext
//   c/ID/reply/ROOT/SEQ          a message whose content names that thread
//   c/ID/file/MEDIA/SEQ          the FileKey of a message's attachment; without the key once the message is deleted
//   c/ID/upload/MEDIA            the FileKey of an upload that no message has yet

interface DeviceRecord extends Owner {
  readonly device: string;
}

const pageMax = 500;
const trapsMax = 1_000;
const hashesMax = 20_000;

/** Returns a key above all keys with the prefix. */
export const endOf = (prefix: string): string => prefix + "\x7f";

/** Writes a number so that keys sort by it. */
export const padded = (n: number): string => String(Math.min(n, Number.MAX_SAFE_INTEGER)).padStart(16, "0");

/** Copies a value into one that JSON can hold. A replacer would cost a native callback per field. */
function tagged(v: unknown): unknown {
  if (typeof v === "bigint") return { $bigint: String(v) };
  if (typeof v !== "object" || !v) return v;
  if (v instanceof Uint8Array) return { $bytes: v.length > 0 ? toBase64(v) : "" };
  if (Array.isArray(v)) return v.map(tagged);
  const copy: Record<string, unknown> = { ...v };
  for (const key in copy) copy[key] = tagged(copy[key]);
  return copy;
}

const encode = (value: object): Uint8Array => (value instanceof Uint8Array ? value : utf8(JSON.stringify(tagged(value))));

function decode<T>(bytes: Uint8Array): T {
  return JSON.parse(textOf(bytes), (_, v: { $bytes?: string; $bigint?: string } | null) =>
    v?.$bytes !== undefined ? fromBase64(v.$bytes) : v?.$bigint !== undefined ? BigInt(v.$bigint) : v,
  ) as T;
}

const sameOwner = (a: Owner, b: Owner): boolean => a.user === b.user && a.tenant === b.tenant;

/** Returns the device and the encrypted conversations that a store holds for an owner. */
export async function recall(store: EncryptionStore, owner: Owner): Promise<{ device: string; pins: string[] } | undefined> {
  await store.open();
  try {
    const [found] = await store.read("device", endOf("device"), 1);
    const record = found && decode<DeviceRecord>(found[1]);
    if (!record || !sameOwner(record, owner)) return undefined;
    return { device: record.device, pins: (await store.read("room/", endOf("room/"), 2 ** 31)).map(([key]) => key.slice(5)) };
  } finally {
    await store.close();
  }
}

/**
 * Vault is the module's instance together with its store. Changes are staged, and `flush` writes
 * them in one transaction with the module's records. A flush can start at any `await`, so callers
 * stage everything that belongs to a call of the module before their next one.
 */
export class Vault {
  readonly mls: Mls;
  readonly clock: TimerClock;
  /** This device's public signature key. */
  key!: Uint8Array;
  /** Whether `open` generated that key. */
  fresh = false;
  /** Called once, when the instance must be discarded. */
  onFailure: (e: unknown) => void = () => {};
  /** Called after each write to the store. */
  onWritten: () => void = () => {};
  /** Called with the expiry of each staged message that has one. */
  onExpiry: (at: number) => void = () => {};
  /** Called when the server has reported its time. */
  onClock: (jumped: boolean) => void = () => {};

  readonly #store: EncryptionStore;
  readonly #traps: Map<string, number>;
  readonly #hashes = new Map<string, string>();
  #staged = new Map<string, object | undefined>();
  #writing = new Map<string, object | undefined>();
  #last = Promise.resolve();
  #next: Promise<void> | undefined;
  #failure: { readonly cause: unknown } | undefined;

  constructor(store: EncryptionStore, mls: Mls, traps: Map<string, number>, clock: TimerClock) {
    this.clock = clock;
    this.#store = store;
    this.mls = mls;
    this.#traps = traps;
  }

  /** Loads the device's keys, or generates them if the store has none for this device ID. */
  async open({ user, tenant = 0, device }: MetaRecord): Promise<void> {
    await this.#store.open();
    const record = await this.get<DeviceRecord>("device");
    if (record && !sameOwner(record, { user, tenant }))
      throw new StoreError("other_user", `the encryption store belongs to ${record.user}, but the token is for ${user}`);
    const clock = await this.get<TimerClockRecord>("clock");
    if (clock) this.clock.load(clock);
    if (record?.device === device) await this.load(DEVICE_SCOPE);
    else this.mls.load(DEVICE_SCOPE, []);
    let key = this.mls.device()?.key;
    if (!key) {
      await this.deleteAll("mls/");
      await this.deleteAll("account/");
      this.put("device", { user, tenant, device } satisfies DeviceRecord);
      key = this.mls.createDevice(user, device);
      this.fresh = true;
    }
    this.key = key;
    await this.flush();
  }

  /** Loads a scope of the module. If its records are corrupt, it starts empty. */
  async load(scope: string): Promise<void> {
    const prefix = `mls/${scope}/`;
    const records: { key: string; value: Uint8Array }[] = [];
    for await (const [key, value] of this.#scan(prefix, endOf(prefix))) records.push({ key: key.slice(prefix.length), value });
    try {
      this.mls.load(scope, records);
    } catch (e) {
      if (!(e instanceof MlsError) || e.code !== "corrupt") throw e;
      for (const { key } of records) this.delete(prefix + key);
      this.mls.load(scope, []);
    }
  }

  unload(scope: string): void {
    this.#stageModule();
    this.mls.unload(scope);
  }

  /** Returns the hash of a user's name; empty for an erased user. */
  hash(user: string): string {
    if (this.#hashes.size >= hashesMax) this.#hashes.clear();
    if (!this.#hashes.has(user)) this.#hashes.set(user, user && this.mls.userHash(user));
    return this.#hashes.get(user)!;
  }

  /** Passes another device's bytes to the module. Bytes on which it has trapped twice count as invalid. */
  untrusted<T>(digest: string, call: () => T): T {
    const traps = this.#traps.get(digest) ?? 0;
    if (traps >= 2) throw new MlsError("invalid", "the input crashes the module");
    try {
      return call();
    } catch (e) {
      if (e instanceof MlsError && e.code === "trap") {
        if (this.#traps.size >= trapsMax) this.#traps.clear();
        this.#traps.set(digest, traps + 1);
      }
      throw e;
    }
  }

  /** Stages a value. It is serialized when it is written. */
  put(key: string, value: object): void {
    this.#staged.set(key, value);
  }

  saveClock(): void {
    this.put("clock", this.clock.record);
  }

  delete(key: string): void {
    this.#staged.set(key, undefined);
  }

  async deleteAll(prefix: string): Promise<void> {
    const keys: string[] = [];
    for await (const [key] of this.#scan(prefix, endOf(prefix))) keys.push(key);
    for (const key of keys) this.delete(key);
  }

  async get<T>(key: string): Promise<T | undefined> {
    for (const changes of [this.#staged, this.#writing]) if (changes.has(key)) return changes.get(key) as T | undefined;
    const [found] = await this.#read(key, key + "\0", 1);
    return found && decode<T>(found[1]);
  }

  /** Yields the entries with `from <= key < to`. By default that is those with the prefix `from`. */
  async *entries<T>(from: string, to = endOf(from)): AsyncGenerator<[string, T]> {
    for await (const [key, value] of this.#scan(from, to)) yield [key, decode<T>(value)];
  }

  async *#scan(from: string, to: string): AsyncGenerator<[string, Uint8Array]> {
    await this.flush();
    for (;;) {
      const page = await this.#read(from, to, pageMax);
      yield* page;
      if (page.length < pageMax) return;
      from = page.at(-1)![0] + "\0";
    }
  }

  async #read(from: string, to: string, max: number): Promise<[string, Uint8Array][]> {
    this.check();
    return this.#store.read(from, to, max).catch((e: unknown) => Promise.reject(this.fail(e)));
  }

  /** Resolves once everything staged so far is durable. Calls resolve in order. */
  flush(): Promise<void> {
    return (this.#next ??= this.#last = this.#last.then(() => this.#write()));
  }

  async #write(): Promise<void> {
    this.#next = undefined;
    try {
      this.check();
      this.#stageModule();
      if (this.#staged.size === 0) return;
      [this.#writing, this.#staged] = [this.#staged, new Map()];
      await this.#store.write(new Map([...this.#writing].map(([key, value]) => [key, value && encode(value)])));
      this.#writing = new Map();
      if (!this.#failure) this.onWritten();
    } catch (e) {
      throw this.fail(e);
    }
  }

  #stageModule(): void {
    for (const { scope, key, value } of this.mls.flush()) this.#staged.set(`mls/${scope}/${key}`, value);
  }

  /** Throws if the instance is discarded. */
  check(): void {
    if (this.#failure) throw this.#failure.cause;
  }

  /** Discards the instance: what is in memory may differ from the store. */
  fail(cause: unknown): unknown {
    if (!this.#failure) {
      this.#failure = { cause };
      this.onFailure(cause);
    }
    return cause;
  }

  /** Discards the instance, and closes the store once no write is in flight. */
  async close(): Promise<void> {
    this.#failure ??= { cause: new Error("the encryption layer is closed") };
    await this.#last.catch(() => {});
    this.mls.close();
    await this.#store.close();
  }
}
