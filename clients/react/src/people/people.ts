import type { Conversation, Member } from "@parleychat/client";
import { fold, hasWords } from "../base/fold.ts";
import type { Live, Person } from "../state/live.ts";

/** acquainted are those the user has a conversation with, and the members of his
 * groups as far as they are known; the newest first. */
export function acquainted(live: Live): Person[] {
  const found = new Map<string, Person>();
  const meet = (user: string, name: string, picture: string) => {
    if (user && user !== live.client.user && !found.has(user)) found.set(user, { user, name: name || user, picture });
  };
  const all = live.client.conversations();
  for (const c of all) if (c.peer && !c.peer.service) meet(c.peer.user, c.peer.name, c.peer.picture);
  for (const c of all) if (c.kind === "group") for (const m of c.members ?? []) if (!m.service) meet(m.user, m.name, m.picture);
  return [...found.values()];
}

/** matching are those whose name, or user name, has the words in it. */
export function matching(people: readonly Person[], words: string, most = 50): Person[] {
  const sought = fold(words);
  const opaque = (p: Person) => sought.length < 8 && /[\da-f-]{16}/i.test(p.user); // a few letters occur in almost any UUID
  const fits = (p: Person) => hasWords(p.name, sought) || (!opaque(p) && fold(p.user).includes(sought));
  return (sought ? people.filter(fits) : people).slice(0, most);
}

/** membersOf are the others in a conversation, as far as they are known. */
export const membersOf = (members: readonly Member[] | undefined, live: Live): Person[] =>
  (members ?? []).filter((m) => m.user !== live.client.user).map((m) => live.person(m.user));

/** Returns the given members, and in a room also its recent writers, the newest first. */
export function mentionable(c: Conversation, members: readonly Member[] | undefined, live: Live): Person[] {
  const people = new Map(membersOf(members, live).map((p) => [p.user, p]));
  for (const m of [...(live.roomItems.get(c.id) ?? [])].reverse()) {
    if (m.type !== "message" || !m.from || m.own || m.notice || m.deleted || live.hides(m) || people.has(m.from)) continue;
    people.set(m.from, { ...live.person(m.from), picture: "" }); // a room shows no follower's picture
  }
  return [...people.values()];
}

/** peopleIn leaves out service accounts, except in an encrypted conversation, whose members must see all who can read it. */
export const peopleIn = (c: Conversation, members = c.members): readonly Member[] | undefined =>
  c.encrypted ? members : members?.filter((m) => !m.service);

/** Returns the user's direct conversation with another, if there is one. */
export const directWith = (live: Live, user: string): Conversation | undefined =>
  live.client.conversations().find((c) => c.peer?.user === user);
