// The binding of mls.wasm, which is OpenMLS compiled from the crate in clients/mls/crate.
//
// An instance holds the keys of one device and does no I/O. Its state is a set of opaque records
// in scopes: DEVICE_SCOPE, and one for each conversation. The caller loads a scope before using
// it, and stores what flush returns before it acts on any result. An operation that fails changes
// nothing. Conversation IDs, device IDs, user hashes and digests are 32 lower-case hex digits.
// Times are the server's, in milliseconds since 1970.
import { fromHex } from "../wire/bytes.js";
import { bind, EMPTY, type Call, type Exports } from "./mls-abi.js";
import type {
  Account,
  Bytes,
  Decrypted,
  Handshake,
  Info,
  Leaf,
  MlsRecord,
  Note,
  Processed,
  Proposal,
  ResendQuery,
  Span,
  Trust,
} from "./mls-types.js";

/** The scope of the records that belong to no conversation. Load it first. */
export const DEVICE_SCOPE = "00000000000000000000000000000000";

// In the order of the module's numbers.
const PINNED = ["unchanged", "first", "updated", "replaced", "older"] as const;
const STANDINGS = ["unpinned", "unlisted", "listed"] as const;
const DECISIONS = ["decline", "ask", "resend"] as const;

/** The MLS state of one device. */
export class Mls {
  readonly #exports: Exports;
  readonly #call: Call;

  constructor(exports: Exports) {
    this.#exports = exports;
    this.#call = bind(exports);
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

  /** Frees a host's instance. */
  close(): void {
    this.#exports.close?.();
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
    return {
      pending: f.number() !== 0,
      group: f.optional(),
      epoch: f.number(),
      authenticator: f.bytes(),
      roster: f.bytes(),
      sent: f.number(),
      since: f.number(),
    };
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
      group: f.bytes(),
      epoch: f.number(),
      commit: f.bytes(),
      welcome: f.bytes(),
      tree: f.bytes(),
      groupInfo: f.bytes(),
      roster: f.bytes(),
      added: keys(),
      removed: keys(),
      skipped: keys(),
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
    return { userHash: f.hex(), device: f.hex(), plaintext: f.bytes(), key: f.bytes() };
  }

  /**
   * Returns 60 digits that are the same for this device's user and the given one. If both have a pinned account key, they
   * depend on those keys and on the unverified devices of both in the group. Otherwise they depend on all their keys there.
   */
  safetyNumber(conversation: string, user: string): { number: string; trust: Trust } {
    const f = this.#call("safety_number", conversation, 0, [user]);
    return { number: f.text(), trust: (["unverified", "verified", "changed"] as const)[f.number()]! };
  }

  /**
   * Marks the current safety number as verified, or clears the mark. With account keys the mark holds in all conversations.
   * Marking throws `state` while the user has an unsigned device in the group.
   */
  verify(conversation: string, user: string, verified = true): void {
    this.#call("verify", conversation, 0, [user, Number(verified)]);
  }

  /** Returns the account of this device's user, or undefined if none is pinned. */
  account(): Account | undefined {
    const f = this.#call("account", DEVICE_SCOPE);
    if (!f.more) return undefined;
    const keys = (): Bytes[] => f.list(() => f.bytes());
    return {
      key: f.bytes(),
      list: f.bytes(),
      holder: f.number() !== 0,
      listed: f.number() !== 0,
      devices: keys(),
      signed: keys(),
      holders: keys(),
      unvouched: keys(),
    };
  }

  /**
   * Returns the user's next device list. It has this device, the keys in `add` and, if this device is a holder, those of
   * the pinned list, all without those in `remove`. With `newKey` it is signed by a new account key; otherwise it throws
   * `state` unless this device is a holder. Store the result of `flush`, publish the list, and then `pin` it.
   */
  signList(newKey: boolean, add: readonly Uint8Array[] = [], remove: readonly Uint8Array[] = []): Bytes {
    return this.#call("sign_list", DEVICE_SCOPE, 0, [Number(newKey), add.length, ...add, remove.length, ...remove]).bytes();
  }

  /**
   * Checks a user's device list, and keeps it unless it is `older` than the pinned one or its account key was replaced.
   * `replaced` is another account key, or a first one that no known device of a known contact has signed.
   * Throws `invalid` if the list is malformed, forged or another user's. `now` is the server's time.
   */
  pin(user: string, list: Uint8Array, now: number): (typeof PINNED)[number] {
    return PINNED[this.#call("pin", DEVICE_SCOPE, now, [user, list]).number()]!;
  }

  /**
   * Returns the proofs of the last 100 days that the user's own devices have replaced the account key, for a status note.
   * `pin` makes one when it takes a new key that this device made while the old key listed it.
   */
  handovers(now: number): Bytes {
    return this.#call("handovers", DEVICE_SCOPE, now).bytes();
  }

  /**
   * Checks and records the proofs in a user's note. Only the first handover from a key counts. Returns `unchanged` if none is new,
   * `replaced` if it has pinned another key, and otherwise `updated`. Throws `invalid`, and changes nothing, if a proof is forged.
   */
  takeHandovers(userHash: string, proofs: Uint8Array, now: number): (typeof PINNED)[number] {
    return PINNED[this.#call("take_handovers", DEVICE_SCOPE, now, [fromHex(userHash), proofs]).number()]!;
  }

  /**
   * Whether a signature key is in the own user's list, under an account key that this device holds or has held, or to which
   * such a key was handed over.
   */
  isSibling(key: Uint8Array): boolean {
    return this.#call("is_sibling", DEVICE_SCOPE, 0, [key]).number() !== 0;
  }

  /** Returns six digits that depend on a link code's secret and the own pinned account key. Throws `state` if none is pinned. */
  linkNumber(secret: Uint8Array): string {
    return this.#call("link_number", DEVICE_SCOPE, 0, [secret]).text();
  }

  /** Whether an export has the secret of a public account key of the own user, or of the key to which that was handed over. */
  checkAccounts(exported: Uint8Array, accountKey: Uint8Array): boolean {
    return this.#call("check_accounts", DEVICE_SCOPE, 0, [exported, accountKey]).number() !== 0;
  }

  /** Returns a note for a user's devices that needs no group. It is signed, and not encrypted. */
  signNote(conversation: string, recipientHash: string, payload: Uint8Array): Bytes {
    return this.#call("sign_note", DEVICE_SCOPE, 0, [fromHex(conversation), fromHex(recipientHash), payload]).bytes();
  }

  /**
   * Throws `invalid` if a note is malformed, forged, or for another conversation or user. Anyone may have made it unless
   * `listed`, which means that the pinned list of the sender's user names the sender's key.
   */
  openNote(conversation: string, note: Uint8Array): { from: Leaf; listed: boolean; payload: Bytes } {
    const f = this.#call("open_note", DEVICE_SCOPE, 0, [fromHex(conversation), note]);
    return { from: f.leaf(), listed: f.number() !== 0, payload: f.bytes() };
  }

  /** Returns the pins with their verified marks and handovers, and a holder's secret account key: under 6 MiB. */
  exportAccounts(): Bytes {
    return this.#call("export_accounts", DEVICE_SCOPE).bytes();
  }

  /**
   * Merges an export of another of the user's devices, which the caller has authenticated. Returns the hashes of the users
   * whose account key was replaced since. The device becomes a holder if the exported secret is that of the user's current
   * account key, so `pin` the server's list first.
   */
  importAccounts(exported: Uint8Array, fromBackup = false): string[] {
    const f = this.#call("import_accounts", DEVICE_SCOPE, 0, [exported, Number(fromBackup)]);
    return f.list(() => f.hex());
  }

  /** Returns the devices in a group whose user has a pinned list that does not name them. */
  unverified(conversation: string): Leaf[] {
    const f = this.#call("unlisted", conversation);
    return f.list(() => f.leaf());
  }

  /** Compares a user's devices in a group with their pinned list. It is `unlisted` if at least one is not in the list. */
  standing(conversation: string, userHash: string): (typeof STANDINGS)[number] {
    return STANDINGS[this.#call("standing", conversation, 0, [fromHex(userHash)]).number()]!;
  }

  /**
   * Records the other users in the group, and the members who have no device in it, and returns the ID of that audience.
   * Store it with each message of this device's user. It is cheap while nothing changes.
   */
  audience(conversation: string, waiting: readonly string[], now: number): string {
    return this.#call("audience", conversation, now, [waiting.length, ...waiting]).hex();
  }

  /**
   * Records a device's status note, and returns spans in which `lacking` may have changed beyond `have`.
   * Throws `invalid` for more than 256 spans in a list, or one that ends before it starts.
   */
  recordNote(conversation: string, userHash: string, key: Uint8Array, note: Note): Span[] {
    const spans = [note.have, note.want, note.unseen].flatMap((list) => [list.length, ...list.flatMap((s) => [s.from, s.to])]);
    const f = this.#call("record_note", conversation, 0, [fromHex(userHash), key, ...spans, note.delivered, note.read ?? 0]);
    return f.list(() => ({ from: f.number(), to: f.number() }));
  }

  /**
   * Says whether an own message may be resent: `resend` if the account key of the time, or one to which it was handed over,
   * has signed the device; `ask` the author if its user was a member and has never confirmed the message; otherwise `decline`.
   * A device of the own user gets `resend` if `isSibling`, and otherwise `decline`.
   * Throws `no_user` if there is no `userHash` and the device is not in the group.
   */
  decide(conversation: string, { audience, seq, key, userHash = "", sentAt = 0 }: ResendQuery): (typeof DECISIONS)[number] {
    return DECISIONS[this.#call("decide", conversation, sentAt, [fromHex(audience), seq, key, fromHex(userHash)]).number()]!;
  }

  /**
   * Returns the hashes of the users of an audience who have not confirmed a message, or have it unseen. A user who had a device
   * of 0.2.0, which confirms nothing, is included only if they asked for the message before it was delivered.
   * For an unknown audience, it returns the users who have the message unseen.
   */
  lacking(conversation: string, audience: string, seq: number): string[] {
    const f = this.#call("lacking", conversation, 0, [fromHex(audience), seq]);
    return f.list(() => f.hex());
  }

  /** Returns the user hashes of an audience, or undefined if it is no longer known. */
  addressees(conversation: string, audience: string): string[] | undefined {
    const f = this.#call("addressees", conversation, 0, [fromHex(audience)]);
    return f.number() ? f.list(() => f.hex()) : undefined;
  }

  /** Forgets the confirmations of sequences after `last`, which a restored server will use again. */
  rewind(conversation: string, last: number): void {
    this.#call("rewind", conversation, 0, [last]);
  }

  /** Returns a conversation's audiences and confirmations. It needs no group. If any audiences are named, it returns only those. */
  exportLedger(conversation: string, only: readonly string[] = []): Bytes {
    return this.#call("export_ledger", conversation, 0, [only.length, ...only.map(fromHex)]).bytes();
  }

  /**
   * Merges an export of another of the user's devices, which the caller has authenticated. For a backup, pass the conversation's
   * last sequence: notes may have followed it, so confirmations up to there count as unseen until they are known to be shown.
   */
  importLedger(conversation: string, exported: Uint8Array, last = 0): void {
    this.#call("import_ledger", conversation, 0, [exported, last]);
  }
}
