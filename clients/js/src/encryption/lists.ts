import { now } from "../core/clock.js";
import { toHex } from "../wire/bytes.js";
import type { BaseContext } from "./base-context.js";
import { isBadInput } from "./mls-errors.js";
import type { Room } from "./room.js";

const usersMax = 100;
const rememberedMax = 20_000;
/** The list of a user with an unverified device is fetched at intervals that double between these. */
const doubtMin = 500;
const doubtMax = 60_000;

const PINNED = "account/pinned/";

/** Returns the server's time, in microseconds, at which this device pinned a user's current account key; 0 if another device did. */
export const pinnedAt = async (room: Room, hash: string): Promise<number> => (await room.vault.get<{ at: number }>(PINNED + hash))?.at ?? 0;

/** Lists fetches and pins the users' device lists, for one session. */
export class Lists {
  /** Changes whenever other devices may trust this one with more than before. It is empty while this device is not listed. */
  standing = "";

  readonly #c: BaseContext;
  /** When each user's list was last fetched, by their hash, and how long a doubt must wait after that. */
  readonly #fetched = new Map<string, { readonly at: number; wait: number }>();
  #importing = false;

  constructor(context: BaseContext) {
    this.#c = context;
  }

  /** Pins a list from the server, and returns whether it is valid and not older than the pinned one. */
  pin(user: string, list: Uint8Array | undefined): boolean {
    const { vault, server, me } = this.#c;
    if (!list?.length) return false;
    let outcome;
    try {
      outcome = vault.untrusted(vault.mls.digest(list), () => vault.mls.pin(user, list, server.now));
    } catch (e) {
      if (isBadInput(e)) return false;
      throw e;
    }
    if (outcome !== "older" && outcome !== "unchanged") this.#pinned(vault.hash(user), outcome);
    if (user === me) this.updateStanding();
    return outcome !== "older";
  }

  /** Records the handovers of a status note, unless they are invalid. It runs within `Room.run`. */
  takeHandovers(room: Room, hash: string, handovers: Uint8Array): void {
    const { vault, server, me } = this.#c;
    if (handovers.length === 0) return;
    let outcome;
    try {
      outcome = vault.untrusted(vault.mls.digest(handovers), () => vault.mls.takeHandovers(hash, handovers, server.now));
    } catch (e) {
      if (isBadInput(e)) return;
      throw e;
    }
    if (outcome === "older" || outcome === "unchanged") return;
    // The proof has the new key's first list, and the server may have a later one.
    if (outcome === "replaced" && !room.r.gained.includes(hash)) room.r.gained = [...room.r.gained, hash];
    room.save();
    this.#pinned(hash, outcome);
    if (hash === vault.hash(me)) this.updateStanding();
  }

  /** Whether an archive has brought pins since a time, in microseconds. Such a key may be a thief's. */
  importedSince(at: number): boolean {
    return at < (this.#c.account.r.pinsImported ?? 0);
  }

  #pinned(hash: string, outcome: "first" | "updated" | "replaced"): void {
    const { vault, account, rooms, server } = this.#c;
    if (outcome !== "updated") vault.put(PINNED + hash, { at: server.now * 1000 });
    if (outcome === "replaced") account.replaced(hash, server.now);
    for (const room of rooms.all()) {
      const { r } = room;
      const member = room.nameOf(hash) !== undefined; // unknown in a room that is not loaded
      const asking = r.requesters.includes(hash);
      if (asking && !r.repinned.includes(hash)) {
        r.repinned = [...r.repinned, hash];
        room.save();
      }
      room.news ||= member;
      if (member || asking || outcome === "replaced") rooms.changed(room);
    }
  }

  /** Follows a change of the own user's list, account key or handovers. */
  updateStanding(): void {
    const { vault, rooms, server } = this.#c;
    if (this.#importing) return;
    const own = vault.mls.account();
    const standing = own?.listed ? [toHex(own.key), own.holder, vault.mls.digest(vault.mls.handovers(server.now))].join(" ") : "";
    if (standing === this.standing) return;
    this.standing = standing;
    for (const room of rooms.all()) rooms.changed(room);
  }

  /** Keeps the standing as it is during a link or a restore. Otherwise the authors would resend what the archive brings. */
  async whileImporting<T>(task: () => Promise<T>): Promise<T> {
    this.#importing = true;
    try {
      return await task();
    } finally {
      this.#importing = false;
      if (this.#c.server.session.open) this.updateStanding();
    }
  }

  async fetch(room: Room, users: readonly string[]): Promise<void> {
    const { server, vault, account, me } = this.#c;
    for (let i = 0; i < users.length; i += usersMax) {
      const some = users.slice(i, i + usersMax);
      const { lists } = await server.ask({ getDeviceLists: { conversation: room.conversation, users: some } }, "deviceLists");
      if (this.#fetched.size >= rememberedMax) this.#fetched.clear();
      some.forEach((user, j) => {
        this.pin(user, lists[j]?.list);
        const hash = vault.hash(user);
        this.#fetched.set(hash, { at: now(), wait: this.#fetched.get(hash)?.wait ?? doubtMin });
      });
    }
    if (users.includes(me)) await account.save();
  }

  /** Returns when `update` has work. */
  due(room: Room): number {
    if (room.r.gained.length > 0) return 0;
    let due = Infinity;
    for (const hash of room.live(this.#c.server).doubted) due = Math.min(due, this.#doubtDue(hash));
    return due;
  }

  #doubtDue(hash: string): number {
    const last = this.#fetched.get(hash);
    return last ? last.at + last.wait : 0;
  }

  /** Fetches the lists that this session has not seen, those of users with a new leaf, and those in doubt. It runs within `Room.run`. */
  async update(room: Room): Promise<void> {
    const { server, vault, me } = this.#c;
    const { doubted } = room.live(server);
    if (room.r.membersStale) await room.listMembers(server, me);
    const due = new Set([...room.r.gained, ...[...doubted].filter((hash) => this.#doubtDue(hash) <= now())]);
    await this.fetch(
      room,
      room.people.members.filter((user) => due.has(vault.hash(user)) || !this.#fetched.has(vault.hash(user))),
    );
    for (const hash of due) {
      const last = this.#fetched.get(hash);
      if (last) last.wait = room.r.gained.includes(hash) ? doubtMin : Math.min(2 * last.wait, doubtMax);
      doubted.delete(hash);
    }
    if (room.r.gained.length > 0) room.save();
    room.r.gained = [];
  }
}

/** Returns when this device last pinned a key of a user in an audience. */
export async function lastPinnedAt(room: Room, audience: string): Promise<number> {
  let last = 0;
  for (const hash of room.vault.mls.addressees(room.id, audience) ?? []) last = Math.max(last, await pinnedAt(room, hash));
  return last;
}
