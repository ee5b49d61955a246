// Passes the audiences of the user's own messages, reactions and votes to another of their devices, which needs them to resend.
import { toHex } from "../wire/bytes.js";
import type * as wire from "../wire/schema.js";
import { pinnedAt } from "./lists.js";
import { keep, type Plaintext } from "./plaintext.js";
import type { Room } from "./room.js";

type Addressed = Pick<Plaintext, "sender" | "digest" | "audience">;

/**
 * Returns a function that finds the users in a copy's audience whose key was pinned after the message was sent. Such a key may
 * be a thief's, and another device cannot tell that itself.
 */
export function lateUserFinder(room: Room): (p: Plaintext) => Promise<readonly string[]> {
  const pins = new Map<string, { hash: string; at: number }[]>();
  return async ({ audience, copied, lateUsers, at }) => {
    if (lateUsers || !audience || !copied) return lateUsers ?? [];
    if (!pins.has(audience)) {
      const users = room.vault.mls.addressees(room.id, audience) ?? [];
      pins.set(audience, await Promise.all(users.map(async (hash) => ({ hash, at: await pinnedAt(room, hash) }))));
    }
    return pins.get(audience)!.flatMap((pin) => (pin.at > at ? pin.hash : []));
  };
}

/** Marks an own message as a copy, which this device does not decline, if its record has late users or no audience. */
export const asCopy = ({ audience, lateUsers }: wire.ArchiveMessage): Pick<Plaintext, "copied" | "lateUsers"> =>
  lateUsers.length > 0 ? { copied: true, lateUsers: lateUsers.map(toHex) } : { copied: audience.length === 0 };

/** Returns the audiences of the user's own entries in a record, by digest. `me` is the user's hash. */
export function ownAudiences(me: string, m: wire.ArchiveMessage): Map<string, string> {
  const own = [m, ...m.amendments, ...m.annotations].filter((x) => x.audience.length > 0 && toHex(x.sender) === me);
  return new Map(own.map((x) => [toHex(x.digest), toHex(x.audience)]));
}

/** Adds the audiences that a stored message lacks because a resend brought it first. Returns the message if it has changed. */
export function importAudiences(room: Room, me: string, p: Plaintext, m: wire.ArchiveMessage): Plaintext | undefined {
  const audiences = ownAudiences(me, m);
  // With an audience that the ledger lacks, this device would decline what another can resend.
  if (!p.audience && audiences.has(p.digest) && !room.vault.mls.addressees(room.id, audiences.get(p.digest)!)) audiences.delete(p.digest);
  const lacks = (x: Addressed) => x.sender === me && !x.audience && audiences.has(x.digest);
  const addressed = <T extends Addressed>(x: T): T => (lacks(x) ? { ...x, audience: audiences.get(x.digest) } : x);
  if (![p, ...p.reactions, ...(p.annotations ?? [])].some(lacks)) return undefined;
  const changed = {
    ...addressed(p),
    ...(lacks(p) && asCopy(m)),
    reactions: p.reactions.map(addressed),
    annotations: p.annotations?.map(addressed),
  };
  keep(room, m.seq, changed);
  return changed;
}
