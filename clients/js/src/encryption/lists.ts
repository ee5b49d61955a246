import { now } from "../core/clock.js";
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

/** Lists fetches and pins the device lists of other users, for one session. */
export class Lists {
  readonly #c: BaseContext;
  /** When each user's list was last fetched, by their hash, and how long a doubt must wait after that. */
  readonly #fetched = new Map<string, { readonly at: number; wait: number }>();

  constructor(context: BaseContext) {
    this.#c = context;
  }

  /** Pins a list from the server, and returns whether it is valid and not older than the pinned one. */
  pin(user: string, list: Uint8Array | undefined): boolean {
    const { vault, account, rooms, server } = this.#c;
    if (!list?.length) return false;
    let outcome;
    try {
      outcome = vault.untrusted(vault.mls.digest(list), () => vault.mls.pin(user, list));
    } catch (e) {
      if (isBadInput(e)) return false;
      throw e;
    }
    if (outcome === "older" || outcome === "unchanged") return outcome === "unchanged";
    const hash = vault.hash(user);
    if (outcome !== "updated") vault.put(PINNED + hash, { at: server.now * 1000 });
    if (outcome === "replaced") account.replaced(hash, server.now);
    for (const room of outcome === "replaced" ? rooms.all() : rooms.loaded()) {
      const member = room.nameOf(hash) !== undefined;
      room.news ||= member;
      if (member || outcome === "replaced") rooms.changed(room);
    }
    return true;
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
