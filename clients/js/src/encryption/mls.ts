// The binding of mls.wasm, which is OpenMLS compiled from the crate in mls/.
//
// An instance holds the keys of one device and does no I/O. Its state is a set of opaque records
// in scopes: DEVICE_SCOPE, and one for each conversation. The caller loads a scope before using
// it, and stores what flush returns before it acts on any result. An operation that fails changes
// nothing. Conversation IDs, device IDs, user hashes and digests are 32 lower-case hex digits.
// Times are the server's, in milliseconds since 1970.
import { fromHex, toHex } from "../wire/bytes.js";

/** The scope of the records that belong to no conversation. Load it first. */
export const DEVICE_SCOPE = "00000000000000000000000000000000";

// In the order of the status bytes in mls/src/error.rs.
const CODES = ["invalid", "no_group", "wrong_epoch", "replay", "no_user", "state", "corrupt"] as const;

/**
 * - `invalid`: the input is malformed, forged or already decrypted.
 * - `no_group`: this device is not in the conversation's group.
 * - `wrong_epoch`: the ciphertext is of another group or epoch.
 * - `replay`: the welcome or join is for an epoch that this device has already reached.
 * - `no_user`: the user has no device in the group.
 * - `state`: the call is out of order, for example on a scope that is not loaded.
 * - `corrupt`: stored records cannot be read.
 * - `trap`: the module crashed. Discard the instance and load a new one.
 */
export type MlsErrorCode = (typeof CODES)[number] | "trap";

/** The error that every method of {@link Mls} throws. */
export class MlsError extends Error {
  override readonly name = "MlsError";
  readonly code: MlsErrorCode;

  constructor(code: MlsErrorCode, message: string, options?: ErrorOptions) {
    super(message, options);
    this.code = code;
  }
}

type Bytes = Uint8Array<ArrayBuffer>;

/** A piece of stored state. It contains secrets. */
export interface MlsRecord {
  scope: string;
  key: string;
  /** Undefined if the record is deleted. */
  value: Bytes | undefined;
}

/** A device and its public signature key. */
export interface Leaf {
  userHash: string;
  device: string;
  key: Bytes;
}

/** This device's view of a conversation's group. */
export interface Info {
  /** Whether a commit awaits `confirm` or `abandon`. */
  pending: boolean;
  /** The group ID. Undefined if the device is in no group; the fields below are then zero or empty. */
  group: Bytes | undefined;
  epoch: number;
  /** Equal on all devices in the same epoch. */
  authenticator: Bytes;
  /** The roster digest. */
  roster: Bytes;
  /** Own encryptions in this epoch. */
  sent: number;
  /** When this epoch began. */
  since: number;
}

/** A key package and the device that it must belong to. */
export interface Add {
  user: string;
  device: string;
  key: Uint8Array;
  keyPackage: Uint8Array;
}

/** A commit to make. Keys in `remove` that are not in the group are ignored. */
export type Proposal =
  | { type: "create"; add?: readonly Add[] }
  | { type: "commit"; add?: readonly Add[]; remove?: readonly Uint8Array[] }
  | { type: "join"; groupInfo: Uint8Array; tree: Uint8Array; roster: Uint8Array };

/** A pending commit, in the parts that the server stores. */
export interface Handshake {
  group: Bytes;
  /** The epoch that it starts. */
  epoch: number;
  /** Empty for `create`. */
  commit: Bytes;
  /** Empty if it adds nobody. */
  welcome: Bytes;
  tree: Bytes;
  groupInfo: Bytes;
  roster: Bytes;
  /** Signature keys. */
  added: Bytes[];
  removed: Bytes[];
  /** Keys whose package is invalid or mismatched, or that are already in the group. */
  skipped: Bytes[];
}

/** The result of processing a commit. */
export interface Processed {
  /** After `removed` the group is dropped. After `invalid` nothing has changed. */
  outcome: "applied" | "removed" | "invalid";
  /** Why it is invalid. */
  reason: string;
  /** The hashes of the users whose set of keys changed. */
  changed: string[];
}

/** A decrypted message and its authenticated sender. */
export interface Decrypted {
  userHash: string;
  device: string;
  plaintext: Bytes;
}

/** `changed` means that the safety number differs from the one that was verified. */
export type Trust = "unverified" | "verified" | "changed";

interface Exports {
  memory: WebAssembly.Memory;
  reserve(size: number): number;
  run(): number;
}

type Field = Uint8Array | string | number;

const EMPTY = new Uint8Array();
const encoder = new TextEncoder();
const decoder = new TextDecoder();

/** The encoded names of the operations. */
const ops: Record<string, Uint8Array> = {};

const sizeOf = (field: Uint8Array | number): number => (typeof field === "number" ? 8 : field.length);

/** Reads a response in the module's memory. After its end, every field is zero or empty. */
class Fields {
  readonly #view: DataView;
  #at = 0;

  constructor(view: DataView) {
    this.#view = view;
  }

  get more(): boolean {
    return this.#at < this.#view.byteLength;
  }

  bytes(): Bytes {
    if (!this.more) return EMPTY;
    const size = this.#view.getUint32(this.#at, true);
    this.#at += 4 + size;
    return new Uint8Array(this.#view.buffer, this.#view.byteOffset + this.#at - size, size).slice();
  }

  optional(): Bytes | undefined {
    const bytes = this.bytes();
    return bytes.length > 0 ? bytes : undefined;
  }

  number(): number {
    if (!this.more) return 0;
    const size = this.#view.getUint32(this.#at, true);
    this.#at += 4 + size;
    return size > 0 ? Number(this.#view.getBigUint64(this.#at - size, true)) : 0;
  }

  hex(): string {
    return toHex(this.bytes());
  }

  text(): string {
    return decoder.decode(this.bytes());
  }

  leaf(): Leaf {
    return { userHash: this.hex(), device: this.hex(), key: this.bytes() };
  }

  list<T>(item: () => T): T[] {
    return Array.from({ length: this.number() }, item);
  }
}

/** The MLS state of one device. */
export class Mls {
  readonly #exports: Exports;
  #trap: MlsError | undefined;

  private constructor(exports: Exports) {
    this.#exports = exports;
  }

  /** Returns an empty instance, given the bytes of mls.wasm or the compiled module. */
  static async create(wasm: BufferSource | WebAssembly.Module): Promise<Mls> {
    const module = wasm instanceof WebAssembly.Module ? wasm : await WebAssembly.compile(wasm as BufferSource);
    const random = (at: number, size: number): void => {
      crypto.getRandomValues(new Uint8Array(exports.memory.buffer, at >>> 0, size));
    };
    const exports = (await WebAssembly.instantiate(module, { host: { random } })).exports as unknown as Exports;
    return new Mls(exports);
  }

  /** Makes a scope usable, given all its stored records: none if it is new. Throws `state` if it is already loaded. */
  load(scope: string, records: readonly { key: string; value: Uint8Array | undefined }[]): void {
    this.#call("load", scope, 0, [records.length, ...records.flatMap((r) => [r.key, r.value ?? EMPTY])]);
  }

  /** Frees a scope's memory, if it is loaded. Changes that were not flushed are lost. */
  unload(scope: string): void {
    this.#call("unload", scope);
  }

  /**
   * Returns the records of all scopes that were changed or deleted since the last flush.
   * Store them in one transaction. If that fails, discard the instance.
   */
  flush(): MlsRecord[] {
    const f = this.#call("flush", DEVICE_SCOPE);
    const records: MlsRecord[] = [];
    while (f.more) records.push({ scope: f.hex(), key: f.text(), value: f.optional() });
    return records;
  }

  /**
   * Generates the device's signature key and returns the public half. Throws `state` if there
   * already is one: to start again, delete the records of all scopes.
   */
  createDevice(user: string, device: string): Bytes {
    return this.#call("create_device", DEVICE_SCOPE, 0, [user, fromHex(device)]).bytes();
  }

  /** Returns this device, or undefined before `createDevice`. */
  device(): Leaf | undefined {
    const f = this.#call("device", DEVICE_SCOPE);
    return f.more ? f.leaf() : undefined;
  }

  /**
   * Generates up to 200 key packages, valid for 90 days from an hour before now.
   * It also deletes the secrets of packages that expired more than 30 days ago.
   */
  keyPackages(n: number, lastResort: boolean, now: number): Bytes[] {
    const f = this.#call("key_packages", DEVICE_SCOPE, now, [n, Number(lastResort)]);
    return f.list(() => f.bytes());
  }

  /** Returns the hash of a user's name. It needs no scope. */
  userHash(user: string): string {
    return this.#call("user_hash", DEVICE_SCOPE, 0, [user]).hex();
  }

  /** Returns the first 16 bytes of a ciphertext's SHA-256. It needs no scope. */
  digest(ciphertext: Uint8Array): string {
    return this.#call("digest", DEVICE_SCOPE, 0, [ciphertext]).hex();
  }

  /** Returns the group ID and epoch that a ciphertext claims. It needs no scope. */
  header(ciphertext: Uint8Array): { group: Bytes; epoch: number } {
    const f = this.#call("header", DEVICE_SCOPE, 0, [ciphertext]);
    return { group: f.bytes(), epoch: f.number() };
  }

  /** Describes the group. It is cheap enough to call for every message. */
  info(conversation: string): Info {
    const f = this.#call("info", conversation);
    return { pending: f.number() !== 0, group: f.optional(), epoch: f.number(), authenticator: f.bytes(), roster: f.bytes(), sent: f.number(), since: f.number() };
  }

  /** Returns the devices in the group, sorted by key. */
  leaves(conversation: string): Leaf[] {
    const f = this.#call("leaves", conversation);
    return f.list(() => f.leaf());
  }

  /**
   * Prepares a handshake. The current group stays usable until `confirm`. Throws `state` if a
   * commit is already pending, and `invalid` or `replay` if a join's input is unusable.
   */
  commit(conversation: string, proposal: Proposal, now: number): Handshake {
    const add = (proposal.type !== "join" && proposal.add) || [];
    const remove = (proposal.type === "commit" && proposal.remove) || [];
    const f = this.#call("commit", conversation, now, [
      { create: 1, commit: 2, join: 3 }[proposal.type],
      ...(proposal.type === "join" ? [proposal.groupInfo, proposal.tree, proposal.roster] : [EMPTY, EMPTY, EMPTY]),
      add.length,
      ...add.flatMap((a) => [a.user, fromHex(a.device), a.key, a.keyPackage]),
      remove.length,
      ...remove,
    ]);
    const keys = (): Bytes[] => f.list(() => f.bytes());
    return {
      group: f.bytes(), epoch: f.number(), commit: f.bytes(), welcome: f.bytes(), tree: f.bytes(), groupInfo: f.bytes(),
      roster: f.bytes(), added: keys(), removed: keys(), skipped: keys(),
    };
  }

  /**
   * Enters the epoch of the pending commit, which the server stored at the given time.
   * Returns the hashes of the users whose set of keys changed.
   */
  confirm(conversation: string, at: number): string[] {
    const f = this.#call("confirm", conversation, at);
    return f.list(() => f.hex());
  }

  /** Discards the pending commit, if there is one. */
  abandon(conversation: string): void {
    this.#call("abandon", conversation);
  }

  /** Applies another device's commit, which must result in the given roster digest. Unless it is invalid, a pending commit is discarded. */
  process(conversation: string, commit: Uint8Array, roster: Uint8Array, at: number): Processed {
    const f = this.#call("process", conversation, at, [commit, roster]);
    return { outcome: (["applied", "removed", "invalid"] as const)[f.number() - 1]!, reason: f.text(), changed: f.list(() => f.hex()) };
  }

  /**
   * Joins a group, which replaces the current group and any pending commit. Returns the hashes of
   * the users whose set of keys changed. Throws `invalid` or `replay` if the welcome is unusable.
   */
  welcome(conversation: string, welcome: Uint8Array, tree: Uint8Array, roster: Uint8Array, at: number): string[] {
    const f = this.#call("welcome", conversation, at, [welcome, tree, roster]);
    return f.list(() => f.hex());
  }

  /**
   * Deletes the group and any pending commit. The records that remain in the scope hold no
   * secrets. Keep them: they detect replayed welcomes and changed keys.
   */
  drop(conversation: string): void {
    this.#call("drop", conversation);
  }

  /** Returns an MLS private message. Store the result of `flush` before sending it. */
  encrypt(conversation: string, plaintext: Uint8Array): Bytes {
    return this.#call("encrypt", conversation, 0, [plaintext]).bytes();
  }

  /** Opens another device's message of the current epoch. It succeeds once per message. */
  decrypt(conversation: string, ciphertext: Uint8Array): Decrypted {
    const f = this.#call("decrypt", conversation, 0, [ciphertext]);
    return { userHash: f.hex(), device: f.hex(), plaintext: f.bytes() };
  }

  /** Returns 60 digits that depend on the keys that this device's user and the given user have in the group. Both get the same number. */
  safetyNumber(conversation: string, user: string): { number: string; trust: Trust } {
    const f = this.#call("safety_number", conversation, 0, [user]);
    return { number: f.text(), trust: (["unverified", "verified", "changed"] as const)[f.number()]! };
  }

  /** Marks the current safety number as verified in this conversation, or clears the mark. */
  verify(conversation: string, user: string, verified = true): void {
    this.#call("verify", conversation, 0, [user, Number(verified)]);
  }

  // mls/src/abi.rs describes requests and responses. The result is valid until the next call.
  #call(op: string, scope: string, now = 0, args: readonly Field[] = []): Fields {
    if (this.#trap) throw this.#trap;
    const fields = [ops[op] ??= encoder.encode(op), fromHex(scope), Math.max(now, 0), ...args.map((a) => (typeof a === "string" ? encoder.encode(a) : a))];
    const { memory } = this.#exports;
    let at: number;
    try {
      at = this.#exports.reserve(fields.reduce<number>((size, field) => size + 4 + sizeOf(field), 0)) >>> 0;
      const view = new DataView(memory.buffer);
      const bytes = new Uint8Array(memory.buffer);
      for (const field of fields) {
        view.setUint32(at, sizeOf(field), true);
        if (typeof field === "number") view.setBigUint64(at + 4, BigInt(Math.trunc(field)), true);
        else bytes.set(field, at + 4);
        at += 4 + sizeOf(field);
      }
      at = this.#exports.run() >>> 0;
    } catch (cause) {
      throw (this.#trap = new MlsError("trap", `the MLS module trapped in ${op}`, { cause }));
    }
    const head = new DataView(memory.buffer, at, 5);
    const body = new DataView(memory.buffer, at + 5, head.getUint32(0, true) - 1);
    const code = CODES[head.getUint8(4) - 1];
    if (code) throw new MlsError(code, decoder.decode(body));
    return new Fields(body);
  }
}
