import { backoff, now } from "../core/clock.js";
import { BAD_REQUEST } from "../views.js";
import { sameBytes, toHex } from "../wire/bytes.js";
import { encodeRequest, type Init } from "../wire/codec.js";
import * as wire from "../wire/schema.js";
import type { Context } from "./context.js";
import { DAY } from "./keys.js";
import { isBadInput } from "./mls-errors.js";
import type { Add, Handshake } from "./mls-types.js";
import type { Room } from "./room.js";
import { ignorePermanent, isPermanent, Refused, STALE_EPOCH } from "./server.js";

/** How many devices a commit adds, and how many it removes. */
const changesMax = 500;
const claimMax = 100;
/** The size of a Commit request above which its parts are uploaded. */
const inlineMax = 40 * 1024;
/** Enough for a full roster, 500 devices at a time, and several lost races. */
const roundsMax = 32;
const racesMax = 6;
/** An epoch ends after this many own encryptions, or at this age. */
const sentMax = 1_000;
const epochMax = 30 * DAY;
/** Resets that are closer together than this back off. */
const resetWindow = 10 * 60_000;

/** Whether this device must commit before it encrypts again. */
export function mustRotate(room: Room, serverNow: number): boolean {
  const { sent, since } = room.vault.mls.info(room.id);
  return room.r.rotate || sent >= sentMax || serverNow - since > epochMax;
}

/** Committer brings a group in line with the members and their devices. It serves one operation of `Room.run`. */
export class Committer {
  readonly #c: Context;
  readonly #room: Room;
  /** By signature key; empty if there is none that can be used. A commit that lost a race leaves its packages unused. */
  readonly #packages = new Map<string, Uint8Array>();
  /** The group versions at which the group was unusable, and at which a leaf was no member's. */
  #unusable = -1;
  #foreign = -1;
  #races = 0;

  constructor(context: Context, room: Room) {
    this.#c = context;
    this.#room = room;
  }

  /**
   * Joins the group. With `sending`, it also makes the commits that must precede a message. Without,
   * it can return before joining, with `Live.joinAt` set.
   */
  async prepare(sending: boolean): Promise<void> {
    const [c, room] = [this.#c, this.#room];
    const { r } = room;
    const live = room.live(c.server);
    await Promise.all([c.keys.published(), c.identity.ready(), room.inFlight]);
    if (sending && !c.server.session.synced) await c.readState(room); // messages carry the timer
    for (let round = 0; round < roundsMax && this.#races < racesMax; round++) {
      const group = await this.#group();
      const { latest } = group;
      if (!r.joined || room.pending || !c.isCurrent(room) || latest?.number !== r.handshake.number) await c.catchUp(room);
      if (room.pending) {
        await this.#submit();
        continue;
      }
      if (r.joined && !sending) return;
      if (r.joined && latest?.number !== r.handshake.number) continue;
      const h = latest?.handshake;
      const reset = h && (h.incarnation !== c.server.incarnation || r.broken === toHex(h.group) || this.#unusable === group.version);
      if (!sending && (!h || reset || group.stale)) {
        // A device that has something to send goes first. It adds this one.
        live.joinAt ||= now() + 200 + Math.random() * Math.min(100 * group.devices.length, 30_000);
        if (now() < live.joinAt) return;
      }
      if (h && !reset && !r.joined) {
        await this.#join(group, h);
        continue;
      }
      if (reset) this.#throttleReset();
      await room.listMembers(c.server, c.me);
      sending = true; // whoever creates a group finishes it
      if (await this.#update(group, !h || !!reset)) continue;
      const { all, absent } = room.others(c.me);
      if (c.account.r.supported) await c.lists.update(room).catch(ignorePermanent);
      // A user who has logged out will ask for what they missed. One who never had keys may sign in with 0.2.0, which cannot.
      const willAsk = (user: string) => !!c.account.r.supported && c.vault.mls.standing(room.id, c.vault.hash(user)) !== "unpinned";
      live.waiting = all.length > 0 && absent.length === all.length && !absent.some(willAsk);
      live.prepared = true;
      return;
    }
    throw Refused.as("overloaded", "other devices keep changing the group");
  }

  /** Reads the group. If the server denies that the conversation is encrypted, this turns it on again. */
  async #group(): Promise<wire.Group> {
    const { server } = this.#c;
    const { conversation } = this.#room;
    try {
      return await server.ask({ group: { conversation } }, "group");
    } catch (e) {
      if (!(e instanceof Refused) || e.error.code !== BAD_REQUEST) throw e;
      await server.ask({ describe: { conversation, encrypt: true } }, "done");
      await this.#c.readState(this.#room);
      return server.ask({ group: { conversation } }, "group");
    }
  }

  #throttleReset(): void {
    const { resets } = this.#room;
    const age = now() - resets.at;
    if (age > resetWindow) resets.count = 0;
    const wait = resets.count && backoff(resets.count - 1) - age;
    if (wait > 0) throw Refused.as("overloaded", "the group was reset a moment ago", wait);
  }

  async #join(group: wire.Group, h: wire.Handshake): Promise<void> {
    const { server } = this.#c;
    const { vault, id } = this.#room;
    const tree = await server.download(id, h.tree);
    let made: Handshake | undefined;
    try {
      made =
        tree &&
        vault.untrusted(vault.mls.digest(tree), () =>
          vault.mls.commit(id, { type: "join", groupInfo: h.groupInfo, tree, roster: h.roster }, server.now),
        );
    } catch (e) {
      if (!isBadInput(e)) throw e;
    }
    if (made && made.epoch === h.epoch + 1 && sameBytes(made.group, h.group)) return this.#send(wire.HANDSHAKE_JOIN, group, made, false);
    this.#room.abandon();
    this.#unusable = group.version;
  }

  /** Creates the group or commits to it if that is needed, and returns whether to look again. */
  async #update(group: wire.Group, create: boolean): Promise<boolean> {
    const [{ server, keys }, room] = [this.#c, this.#room];
    const { vault, id } = room;
    if (!group.devices.some((d) => sameBytes(d.signatureKey, vault.key))) {
      keys.refill();
      throw Refused.as("unavailable", "the server does not list this device's keys");
    }
    const members = new Set(room.people.members.map((user) => vault.hash(user)));
    const leaves = create ? [] : vault.mls.leaves(id);
    const remove = create ? [] : group.remove;
    const leaving = new Set(remove.map(toHex));
    if (leaves.some((leaf) => !members.has(leaf.userHash) && !leaving.has(toHex(leaf.key)))) {
      // The members were read after the group. If the version is the same again, nobody left in between.
      if (this.#foreign === group.version) this.#unusable = group.version;
      this.#foreign = group.version;
      return true;
    }
    const present = new Set([vault.key, ...leaves.map((leaf) => leaf.key)].map(toHex));
    const missing = group.devices.filter((d) => {
      const key = toHex(d.signatureKey);
      return !present.has(key) && members.has(vault.hash(d.user)) && this.#packages.get(key)?.length !== 0;
    });
    const add = await this.#claim(missing.slice(0, changesMax));
    const needed = create || group.stale || remove.length > 0 || mustRotate(room, server.now);
    if (!needed && add.length === 0) return missing.length > changesMax;
    let made: Handshake;
    try {
      made = vault.mls.commit(
        id,
        create ? { type: "create", add } : { type: "commit", add, remove: remove.slice(0, changesMax) },
        server.now,
      );
    } catch (e) {
      if (create || !isBadInput(e)) throw e;
      this.#unusable = group.version; // the tree has a key to which nothing can be encrypted
      return true;
    }
    for (const key of made.skipped) this.#packages.set(toHex(key), new Uint8Array());
    await this.#send(
      create ? wire.HANDSHAKE_CREATE : wire.HANDSHAKE_COMMIT,
      group,
      made,
      Math.max(missing.length, remove.length) > changesMax,
    );
    if (!sameBytes(vault.mls.info(id).group, made.group) || vault.mls.info(id).epoch !== made.epoch) return true;
    for (const key of made.added) this.#packages.delete(toHex(key));
    if (create && group.latest) room.resets = { count: room.resets.count + 1, at: now() };
    return true;
  }

  async #claim(devices: readonly wire.DeviceKey[]): Promise<Add[]> {
    const { conversation } = this.#room;
    const unclaimed = devices.filter((d) => !this.#packages.has(toHex(d.signatureKey)));
    while (unclaimed.length > 0) {
      const some = unclaimed.splice(0, claimMax);
      const { packages } = await this.#c.server.ask({ claimKeys: { conversation, devices: some } }, "keyPackages");
      some.forEach((d, i) => this.#packages.set(toHex(d.signatureKey), packages[i] ?? new Uint8Array()));
    }
    return devices
      .map((d) => ({ user: d.user, device: toHex(d.device), key: d.signatureKey, keyPackage: this.#packages.get(toHex(d.signatureKey))! }))
      .filter((a) => a.keyPackage.length > 0);
  }

  /** Turns the module's pending commit into a request, stores it and sends it. */
  async #send(type: wire.HandshakeType, group: wire.Group, made: Handshake, more: boolean): Promise<void> {
    const [{ server }, room] = [this.#c, this.#room];
    const parts: Partial<Record<"commit" | "welcome" | "tree", Init<wire.Part>>> = {};
    const names = (["commit", "welcome", "tree"] as const)
      .filter((name) => made[name].length > 0)
      .sort((a, b) => made[b].length - made[a].length);
    for (const name of names) parts[name] = { data: made[name] };
    const commit = (): Init<wire.Commit> => ({
      conversation: room.conversation,
      add: made.added,
      remove: type === wire.HANDSHAKE_COMMIT ? made.removed : [],
      more,
      handshake: { type, version: group.version, group: made.group, epoch: made.epoch, groupInfo: made.groupInfo, ...parts },
    });
    try {
      const limit = Math.min(inlineMax, server.session.welcome.frameMax * 0.7); // JSON is a third larger
      for (const name of names) {
        if (encodeRequest("proto", { commit: commit() }).length < limit) break;
        parts[name] = { media: await server.upload(room.id, made[name]) };
      }
    } catch (e) {
      room.abandon();
      throw e;
    }
    room.setPending(commit());
    await this.#submit();
  }

  /** Sends the pending commit. Only the group log shows whether it was stored: a repeated one is refused. */
  async #submit(): Promise<void> {
    const [c, room] = [this.#c, this.#room];
    await room.vault.flush();
    let refused: Refused | undefined;
    try {
      await c.server.ask({ commit: room.pending! }, "done");
    } catch (e) {
      if (!isPermanent(e) && !(e instanceof Refused && e.error.code === STALE_EPOCH)) throw e;
      refused = e;
    }
    await c.catchUp(room);
    if (refused) this.#races++;
    if (!room.pending) return;
    room.abandon();
    // The files of a commit that waited long may have been deleted.
    if (isPermanent(refused) && refused.error.name !== "no_media") throw refused;
  }
}
