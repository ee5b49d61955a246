import { isDirect } from "../ids.js";
import type { Span } from "../store.js";
import type { Init } from "../wire/codec.js";
import { fromHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import { MlsError } from "./mls-errors.js";
import { BATCHED, blankProgress, mark, owe, URGENT, type Progress } from "./progress.js";
import { Refused, type Server } from "./server.js";
import { intersect, subtract, union } from "./spans.js";
import type { Vault } from "./vault.js";

/** Who was a member at the cursor; membership.ts maintains it. */
export interface Membership {
  /** The sequences for which `users` is known, as long as every event is followed. */
  readonly from: number;
  readonly to: number;
  readonly users: Set<string>;
}

/** What is stored of every encrypted conversation. */
export interface RoomRecord extends Progress {
  /** The lowest sequence at which encryption was seen to start; 0 if unknown. */
  since: number;
  /** The cursors: everything up to this sequence and this entry of the group log was read. */
  seq: number;
  entry: number;
  /** The last handshake that was read. */
  handshake: { readonly number: number; readonly at: number; readonly count: number };
  /** Of the server's data to which the cursors belong; 0 before the first read. */
  incarnation: bigint;
  /** The group log is being read again after a restore, so its old welcomes must not be used. */
  rewound: boolean;
  joined: boolean;
  /** The ID of a group that has a bad commit and must be replaced. */
  broken: string;
  /** This device must commit before it sends, because its keys may have been used twice. */
  rotate: boolean;
  /** The lowest sequence with a stored message, or 0; and the version up to which deletions were applied. */
  first: number;
  amended: number;
  /** The end of what the core held when this record was made. A key store that was lost may have decrypted those messages. */
  copiedAfter?: number;
  membersStale: boolean;
  /** The hash of a direct conversation's peer, as first listed. */
  peer?: string;
  /** The peer of a direct conversation was erased, which no event reports. */
  peerErased?: boolean;
  /** The conversation is gone, and its keys and messages are deleted. */
  gone: boolean;
  /** An archive has brought its messages after the user had left. They stay even if the core does not know it. */
  archived?: boolean;
  /** The hashes of the users who have gained a leaf since their device lists were fetched. */
  gained: string[];
  /** The number of the last replaced account key that was checked for a notice. */
  replacements: number;
}

/** A change of a user's devices. */
export interface Notice {
  readonly hash: string;
  /** The name of a former member. */
  readonly user?: string;
  readonly after: number;
  readonly at: number;
  /** Their account key was replaced. */
  readonly identity?: boolean;
  /** It ends when their pinned list has all their devices. */
  readonly unlisted?: boolean;
}

/** The latest request of another device for resends. */
export interface Request {
  readonly userHash: string;
  readonly device: string;
  /** Its signature key. */
  readonly key: string;
  readonly recipient: string;
  readonly want: Span[];
  /** The messages whose reactions and votes it has ever asked for, and the part of `want` of which it asks only for those. */
  readonly responses?: Span[];
  readonly held?: Span[];
  /** What has not been looked at since it was requested. */
  readonly rest: Span[];
  /** The own messages for which the user must decide, and those that they have approved. */
  readonly asked: Span[];
  readonly approved: Span[];
  /** What was answered at least once, twice and three times. */
  readonly tries: Span[][];
  /** The part of that which was resent. */
  readonly resent?: Span[];
  /** By this device's clock. */
  readonly answeredAt: number;
  /** If it came as a direct note, what identifies that. */
  readonly direct?: string;
}

/** Returns a request in which everything that was not resent is decided again, however often it was refused. */
export function reopened(q: Request): Request {
  const resent = q.resent ?? [];
  return { ...q, rest: union(q.rest, subtract(q.want, resent)), tries: q.tries.map((spans) => intersect(spans, resent)) };
}

/** The members when they were last listed, and the device changes. */
export interface People {
  members: string[];
  /** Former members who still have a device in the group. Without their names, a list could hide their notices. */
  unlisted?: string[];
  /** The hashes of users who were listed earlier or named in an event about the members. An empty one stands for erased users. */
  former?: string[];
  notices: Notice[];
}

/** An own ciphertext that has not been seen in the conversation yet. A sender cannot decrypt it. */
export interface Unsent {
  readonly digest: string;
  readonly ciphertext: Uint8Array;
  readonly plaintext: Uint8Array;
  /** Of a draft; 0 for an edit or a reaction. */
  readonly stream: bigint;
  readonly number: number;
  /** Whether sending it again keeps this device's ciphertexts in the order of their keys. */
  reusable: boolean;
  /** The server has refused every send of it, and so cannot have it. */
  refused?: boolean;
  /** The message that it changes; or, with `at`, what a receipt reported. */
  seq: number;
  at: number;
  /** Of a draft, a reaction or a vote: whom it is for, as the module's ledger names them. */
  readonly audience?: string | undefined;
}

/** What holds for one session only. */
export interface Live {
  readonly server: Server;
  /** The core's `groupEntries` and `last` when the last catch-up began; -1 before the first. */
  entries: number;
  last: number;
  /** The group has been checked against the members and their devices since it last changed. */
  prepared: boolean;
  /** No other member has a device in the group. */
  waiting: boolean;
  /** Drafts wait for the group to be prepared. */
  wanted: boolean;
  /** Why the group cannot be prepared, for the drafts that are sent until a time. */
  refusal: { readonly error: Refused; readonly until: number } | undefined;
  /** When a device with nothing to send starts its handshake; 0 if not chosen yet. */
  joinAt: number;
  /** The conversation's version at which joining was refused. */
  refusedAt: number;
  /** How often its upkeep has failed in a row; and the same for each chore, with the time of its next attempt. */
  failures: number;
  readonly retries: Map<string, { readonly failures: number; readonly at: number }>;
  /** The hashes of users who were seen with an unverified device. */
  readonly doubted: Set<string>;
  /** Whether requests that have grown too old were dropped. */
  recounted: boolean;
  /** When the next request of another device may be answered. */
  answerAt: number;
  /** What the requests to former members were made from, unless the members have changed since; and the digest of each, by user hash. */
  askedFormer: { readonly want: Span[]; readonly recipient: string | undefined; readonly standing: string } | undefined;
  readonly directRequests: Map<string, string>;
}

/** How many operations can wait for one conversation. */
const queueMax = 4_096;
const noticesMax = 200;
const formerMax = 4_096;

/** Returns the record of a new room, or completes one that an earlier release stored. */
export function roomRecord(stored: Partial<RoomRecord>): RoomRecord {
  return {
    ...blankProgress(stored.seq ?? 0),
    gained: [],
    replacements: 0,
    since: 0,
    seq: 0,
    entry: 0,
    handshake: { number: 0, at: 0, count: 0 },
    incarnation: 0n,
    rewound: false,
    joined: false,
    broken: "",
    rotate: false,
    first: 0,
    amended: 0,
    membersStale: true,
    gone: false,
    ...stored,
  };
}

/** Room is the state of one encrypted conversation. Operations on it run one at a time, in order. */
export class Room {
  readonly conversation: Uint8Array;
  readonly prefix: string;
  /** These four are valid within `run`. */
  people: People = { members: [], notices: [] };
  pending: Init<wire.Commit> | undefined;
  readonly unsent = new Map<string, Unsent>();
  readonly requests = new Map<string, Request>();
  /** Unknown until another device of the user sends. */
  membership: Membership | undefined;
  /** Settles when all drafts in flight are answered. */
  inFlight: Promise<unknown> = Promise.resolve();
  /** The app has not been notified of a change of the status. */
  news = false;
  /** How many resets this device made in a row, and when it made the last. */
  resets = { count: 0, at: 0 };

  #live: Live | undefined;
  #names: { readonly of: readonly string[]; readonly byHash: Map<string, string> } | undefined;
  #absent: { readonly of: readonly string[]; readonly users: string[] } | undefined;
  #queue: Promise<unknown> = Promise.resolve();
  #queued = 0;
  #loaded = false;

  constructor(
    readonly vault: Vault,
    readonly id: string,
    readonly r: RoomRecord,
  ) {
    this.conversation = fromHex(id);
    this.prefix = `c/${id}/`;
  }

  live(server: Server): Live {
    if (this.#live?.server !== server) {
      this.#live = {
        server,
        entries: -1,
        last: -1,
        prepared: false,
        waiting: false,
        wanted: false,
        refusal: undefined,
        joinAt: 0,
        refusedAt: -1,
        failures: 0,
        retries: new Map(),
        doubted: new Set(),
        recounted: false,
        answerAt: 0,
        askedFormer: undefined,
        directRequests: new Map(),
      };
    }
    return this.#live;
  }

  run<T>(task: () => Promise<T> | T): Promise<T> {
    if (this.#queued >= queueMax) return Promise.reject(Refused.as("overloaded", "too many operations wait for the conversation"));
    this.#queued++;
    const result = this.#queue.then(async () => {
      try {
        this.vault.check();
        if (!this.#loaded) await this.#load();
        return await task();
      } catch (e) {
        if (e instanceof MlsError && (e.code === "trap" || e.code === "state" || e.code === "corrupt")) this.vault.fail(e);
        throw e;
      } finally {
        this.#queued--;
      }
    });
    this.#queue = result.catch(() => {});
    return result;
  }

  async #load(): Promise<void> {
    const { vault, prefix, r } = this;
    this.people = (await vault.get<People>(prefix + "people")) ?? { members: [], notices: [] };
    this.pending = await vault.get(prefix + "pending");
    for await (const [, u] of vault.entries<Unsent>(prefix + "unsent/")) this.unsent.set(u.digest, u);
    for await (const [, q] of vault.entries<Request>(prefix + "request/")) this.requests.set(q.key, q);
    r.requesters = [...new Set([...this.requests.values()].filter((q) => q.want.length > 0).map((q) => q.userHash))];
    await vault.load(this.id);
    this.#loaded = true;
    const { group, pending } = vault.mls.info(this.id);
    if (!pending || !this.pending) this.abandon(); // the client stopped before it had the request
    if (r.joined && !group) this.leave(); // the device has new keys
  }

  /** Frees the memory of an idle room, and returns whether it did. */
  unload(): boolean {
    if (this.#queued > 0) return false;
    if (this.#loaded) this.vault.unload(this.id);
    this.#loaded = false;
    this.people = { members: [], notices: [] };
    this.pending = this.membership = this.#names = this.#absent = undefined;
    this.unsent.clear();
    this.requests.clear();
    return true;
  }

  save(): void {
    this.vault.put("room/" + this.id, this.r);
  }

  /** Requires a check of the group before the next encryption. */
  unprepare(): void {
    if (this.#live) this.#live.prepared = false;
  }

  setPending(commit: Init<wire.Commit> | undefined): void {
    if (commit) this.vault.put(this.prefix + "pending", commit);
    else if (this.pending) this.vault.delete(this.prefix + "pending");
    this.pending = commit;
  }

  abandon(): void {
    this.vault.mls.abandon(this.id);
    this.setPending(undefined);
  }

  putUnsent(u: Unsent): void {
    this.unsent.set(u.digest, u);
    this.vault.put(`${this.prefix}unsent/${u.digest}`, u);
  }

  dropUnsent(which: (u: Unsent) => boolean): void {
    for (const u of this.unsent.values()) {
      if (!which(u)) continue;
      this.unsent.delete(u.digest);
      this.vault.delete(`${this.prefix}unsent/${u.digest}`);
    }
  }

  putRequest(q: Request): void {
    this.requests.set(q.key, q);
    this.vault.put(`${this.prefix}request/${q.key}`, q);
    if (q.want.length > 0 && !this.r.requesters.includes(q.userHash)) {
      this.r.requesters = [...this.r.requesters, q.userHash].slice(-formerMax);
      this.save();
    }
    if (q.rest.length === 0) return;
    this.r.requests = true;
    if (this.#live && q.answeredAt === 0) this.#live.answerAt = 0;
    this.save();
  }

  dropRequest(key: string): void {
    this.news ||= !!this.requests.get(key)?.asked.length;
    this.requests.delete(key);
    this.vault.delete(`${this.prefix}request/${key}`);
  }

  setNotices(notices: readonly Notice[]): void {
    this.people.notices = notices.slice(-noticesMax);
    this.vault.put(this.prefix + "people", this.people);
    this.news = true;
  }

  /**
   * Follows the module into a new epoch, which a handshake started.
   * `changed` has the users whose keys differ, and `gained` those with a new leaf.
   */
  entered(entry: wire.Entry, changed: readonly string[], gained: readonly string[]): void {
    const { r, people } = this;
    r.gained = [...new Set([...r.gained, ...changed, ...gained])].slice(-formerMax);
    // A new leaf has read none of the earlier notes.
    const mayAnswer =
      r.wantResponses.length > 0 || (r.want.length > 0 && (!r.wantsOwnOnly || gained.includes(this.vault.mls.device()!.userHash)));
    if (gained.length > 0 && (mayAnswer || r.have.length > 0) && r.reportedAt > 0) owe(this, mayAnswer ? URGENT : BATCHED);
    if (gained.length > 0) r.disputed = Math.max(r.disputed, r.seq); // if it restores a backup, it must hear what is read later
    r.membersStale ||= !r.joined || !!people.unlisted?.length || changed.some((hash) => this.nameOf(hash) === undefined);
    r.joined = true;
    r.rewound = false;
    r.broken = "";
    const notices = changed.flatMap((hash) => {
      const standing = this.vault.mls.standing(this.id, hash);
      return standing === "listed" ? [] : { hash, after: entry.after, at: entry.at, unlisted: standing === "unlisted" };
    });
    if (notices.length > 0) this.setNotices([...people.notices, ...notices]);
    this.#epochEnded();
  }

  /** Deletes the group's keys. */
  leave(): void {
    this.vault.mls.drop(this.id);
    this.r.joined = false;
    this.membership = undefined;
    this.#epochEnded();
  }

  // Every message of the old epoch has been read, so what is still unsent can never be stored.
  #epochEnded(): void {
    this.setPending(undefined);
    this.dropUnsent(() => true);
    this.unprepare();
    this.#absent = undefined;
    if (this.#live) this.#live.joinAt = 0;
    this.news = true;
    this.save();
  }

  async listMembers(server: Server, me: string): Promise<void> {
    const { members } = await server.ask({ members: { conversation: this.conversation } }, "members");
    const { r, people, vault } = this;
    let users = members.map((m) => m.user).filter(Boolean);
    if (isDirect(this.id)) {
      // the server can neither add a third user nor replace the second
      const other = users.find((user) => user !== me);
      if (other && !r.peer) {
        r.peer = vault.hash(other);
        this.save();
      }
      users = users.filter((user) => user === me || vault.hash(user) === r.peer);
    }
    const [listed, present] = [new Set(users), this.present()];
    const unlisted = r.peerErased
      ? []
      : [...people.members, ...(people.unlisted ?? [])].filter((user) => !listed.has(user) && present.has(vault.hash(user)));
    if (users.join("\0") !== people.members.join("\0") || unlisted.length !== (people.unlisted?.length ?? 0)) {
      mark(this, "recheck", Object.values(r.lacking).flat());
      const known = new Set(people.members);
      const gained = new Set(users.filter((user) => !known.has(user)).map((user) => vault.hash(user)));
      if (gained.size > 0) mark(this, "recheck", r.excused);
      // A device that stayed in the group while its user was no member got no answer, and does not ask again.
      for (const q of this.requests.values()) if (gained.has(q.userHash)) this.putRequest({ ...q, rest: q.want });
      this.addFormer(people.members.filter((user) => !listed.has(user)).map((user) => vault.hash(user)));
      Object.assign(people, { members: users, unlisted });
      this.live(server).askedFormer = undefined;
      vault.put(this.prefix + "people", people);
      this.news = true;
    }
    if (this.r.membersStale) this.save();
    this.r.membersStale = false;
  }

  /** Returns the member who has a hash. */
  nameOf(hash: string): string | undefined {
    const { members } = this.people;
    if (this.#names?.of !== members) this.#names = { of: members, byHash: new Map(members.map((user) => [this.vault.hash(user), user])) };
    return this.#names.byHash.get(hash);
  }

  addFormer(hashes: readonly string[]): void {
    if (hashes.length === 0) return;
    this.people.former = [...new Set([...(this.people.former ?? []), ...hashes])].slice(-formerMax);
    this.vault.put(this.prefix + "people", this.people);
  }

  /** Returns the hashes of the users who have a device in the group. */
  present(): Set<string> {
    return new Set(this.r.joined ? this.vault.mls.leaves(this.id).map((leaf) => leaf.userHash) : []);
  }

  /** Returns the other members, and those of them who have no device in the group. */
  others(me: string): { all: string[]; absent: string[] } {
    const all = this.people.members.filter((user) => user !== me);
    return { all, absent: this.absent().filter((user) => user !== me) };
  }

  /** Returns the members who have no device in the group. */
  absent(): readonly string[] {
    const { members } = this.people;
    if (this.#absent?.of !== members) {
      const present = this.present();
      this.#absent = { of: members, users: members.filter((user) => !present.has(this.vault.hash(user))) };
    }
    return this.#absent.users;
  }
}
