// Who wrote a message or a reaction. The MLS sender decides; the server only supplies the name of a former member.
import { isDirect } from "../ids.js";
import * as wire from "../wire/schema.js";
import type { Room } from "./room.js";

/** The authenticated sender of a message or a reaction. */
export interface Authored {
  /** The user hash. */
  readonly sender: string;
  /** The sender was not known as a member when it was decrypted. */
  readonly stranger?: true | undefined;
}

const membershipEvents = [wire.EVENT_ADDED, wire.EVENT_REMOVED, wire.EVENT_LEFT, wire.EVENT_JOINED];

/** Whether a user hash is that of a member, now or earlier. A direct conversation has two users, whatever the server says. */
export function belongs(room: Room, me: string, hash: string): boolean {
  if (hash === room.vault.hash(me)) return true;
  return isDirect(room.id) ? hash === room.r.peer : room.nameOf(hash) !== undefined || !!room.people.former?.includes(hash);
}

export const authored = (room: Room, me: string, sender: string): Authored =>
  belongs(room, me, sender) ? { sender } : { sender, stranger: true };

/** Returns the author's name, given the one that the server claims: empty if they were erased, undefined if they were never a member. */
export function authorOf(room: Room, me: string, { sender, stranger }: Authored, claimed: string): string | undefined {
  if (sender === room.vault.hash(me)) return me;
  const direct = isDirect(room.id);
  if (direct && room.r.peer && sender !== room.r.peer) return undefined;
  const name = room.nameOf(sender);
  if (name !== undefined) return name;
  if (claimed !== "" && room.vault.hash(claimed) !== sender) return undefined;
  // An erased member may never have been listed here, and the event of their departure does not name them.
  const erased = claimed === "" && (direct ? room.r.peerErased : room.people.former?.includes(""));
  return !stranger || erased || belongs(room, me, sender) ? claimed : undefined;
}

/** Follows a system message about the members. */
export function followEvent(room: Room, me: string, { event, from }: wire.Message): void {
  if (!event || !membershipEvents.includes(event.type)) return;
  room.r.membersStale = true;
  room.unprepare();
  const users = event.type === wire.EVENT_LEFT || event.type === wire.EVENT_JOINED ? [from, ...event.users] : event.users;
  room.addFormer(users.map((user) => room.vault.hash(user)));
  // The members cannot be listed after the own user has left.
  const left = event.type === wire.EVENT_LEFT || event.type === wire.EVENT_REMOVED;
  if (left && users.includes(me)) room.addFormer([...room.present()]);
}
