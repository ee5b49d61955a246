// Who was a member at the cursor. It gives an audience to the messages of the user's other devices. The member list cannot,
// because it is of the present and they may be read much later. Each function runs within `Room.run`.
import { isDirect } from "../ids.js";
import * as wire from "../wire/schema.js";
import { dispute, readLeaving } from "./marked.js";
import type { Membership, Room } from "./room.js";
import { Refused, type Server } from "./server.js";

/** Returns the members at a sequence, if they are known. */
export function membersAt({ membership: m }: Room, seq: number): Set<string> | undefined {
  return m && seq >= m.from && seq <= m.to ? m.users : undefined;
}

/** A name that no user can have. In an audience, it says that some members may be missing. */
export const UNKNOWN_MEMBERS = "\0";

/** Returns the members at a sequence, with `UNKNOWN_MEMBERS` unless those are certainly all. */
export function addresseesAt(room: Room, seq: number): string[] {
  const users = membersAt(room, seq);
  return users && room.membership!.to === Infinity ? [...users] : [...(users ?? []), UNKNOWN_MEMBERS];
}

/** Whether members may be missing from an audience. */
export const isIncomplete = ({ vault, id }: Room, audience: string | undefined): boolean =>
  !!audience && !!vault.mls.addressees(id, audience)?.includes(vault.hash(UNKNOWN_MEMBERS));

/** Whether a range may stand for system messages, which never expire. */
export const hidesEvents = (withheld: wire.Withheld): boolean => withheld.reason !== wire.EXPIRED;

/** Returns the users whose membership a message begins or ends, each with whether it begins. */
function changesIn({ event, from }: wire.Message): [string, boolean][] {
  const type = event?.type;
  const own = type === wire.EVENT_JOINED || type === wire.EVENT_LEFT;
  const users = own ? [from] : type === wire.EVENT_ADDED || type === wire.EVENT_REMOVED ? event!.users : [];
  return users.filter(Boolean).map((user) => [user, type === wire.EVENT_JOINED || type === wire.EVENT_ADDED]);
}

/** Applies a message that the cursor passes. */
export function followMembers(room: Room, me: string, w: wire.Message): void {
  const users = membersAt(room, w.seq);
  for (const [user, admitted] of changesIn(w)) {
    if (admitted) users?.add(user);
    else users?.delete(user);
    if (admitted) continue;
    if (user === me) dispute(room, w.seq);
    // While the own user is outside, this device misses the reports of all the others.
    const unheard = user === me ? room.people.members.filter((member) => member !== me) : [user];
    for (const other of unheard) readLeaving(room, other, w.seq);
  }
}

/**
 * Returns the members at a sequence: the present ones, with the later events undone. If events may be hidden, it has only
 * the users who were certainly members.
 */
export async function fetchMembership(room: Room, server: Server, me: string, seq: number): Promise<Membership> {
  const { conversation } = room;
  await room.listMembers(server, me);
  // After the list, so that it covers every change in it.
  const last = isDirect(room.id) ? seq : (await server.ask({ state: { conversation } }, "state")).last;
  const was = new Map<string, boolean>(); // by the first later event that names the user
  let to = Infinity;
  for (let from = seq + 1; from <= Math.min(last, to);) {
    const page = await server.ask({ history: { conversation, from, to: last } }, "page");
    if (page.to < from) throw Refused.as("unavailable", `history has no message ${from}`);
    for (const { message, withheld } of page.items) {
      if (withheld && hidesEvents(withheld)) {
        to = Math.max(withheld.from, from) - 1;
        break;
      }
      for (const [user, admitted] of message ? changesIn(message) : []) if (!was.has(user)) was.set(user, !admitted);
    }
    from = page.to + 1;
  }
  const users = [...(to === Infinity ? room.people.members : []), ...was.keys()].filter((user) => was.get(user) !== false);
  return { from: seq, to, users: new Set(users) };
}
