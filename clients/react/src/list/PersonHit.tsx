import { useState } from "react";
import type { Conversation, ConversationId } from "@parleychat/client";
import { rich } from "../base/i18n.ts";
import { matching } from "../people/people.ts";
import { useMemberSearch } from "../people/use-member-search.ts";
import { useLive, type Person } from "../state/live.ts";
import { useMayCreate } from "../state/use-may-create.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { attempt, refusals } from "../ui/Toasts.tsx";
import { useConversations, type UseConversationsOptions } from "./use-conversations.ts";

/** How many people are listed at first, and how many each `more` adds. */
const [shownFirst, shownMore] = [10, 50];

interface Found {
  person: Person;
  /** A group that the user shares with them. */
  group: Conversation;
}

/** Returns the matching members of the user's groups, except those who are listed as a chat. `more` is set if there may be others. */
export function useFoundPeople(query: string, filter: UseConversationsOptions["filter"], deviceOnly: boolean) {
  const { client } = useLive();
  const conversations = [...useConversations({ filter }).conversations, ...useConversations({ filter, archived: true }).conversations];
  const text = query.trim();
  const search = useMemberSearch(text, deviceOnly);
  const [expanded, expand] = useState({ text, max: shownFirst });
  const max = expanded.text === text ? expanded.max : shownFirst;

  const groups = text ? conversations.filter((c) => c.kind === "group" && !c.left) : [];
  const listed = new Set(["", client.user, ...conversations.map((c) => c.peer?.user)]);
  const found: Found[] = [];
  function add(person: Person, group: Conversation | undefined) {
    if (!group || listed.has(person.user)) return;
    listed.add(person.user);
    found.push({ person: { ...person, name: person.name || person.user }, group });
  }
  // The device's results come first, so that no row moves when the server answers.
  for (const group of groups) {
    if (found.length > max) break;
    const others = (group.members ?? []).filter((m) => !m.service && !listed.has(m.user));
    for (const member of matching(others, text, max + 1)) add(member, group);
  }
  const byId = new Map(groups.map((group) => [group.id, group]));
  for (const { profile, conversation } of search.found) add(profile, byId.get(conversation));
  // The server names one group for each person. If the filter leaves that out, they may still be in another.
  const complete = search.complete && search.found.every((m) => listed.has(m.profile.user));
  const searchOn = complete ? undefined : search.more;
  const more = found.length > max ? () => expand({ text, max: max + shownMore }) : searchOn;
  return { found: found.slice(0, max), loading: search.loading, more };
}

/** PersonHit starts a direct conversation, or opens the shared group if the user cannot start one. */
export function PersonHit({ person, group, go }: Found & { go: (id: ConversationId) => void }) {
  const live = useLive();
  const mayCreate = useMayCreate();
  const open = async () => go(mayCreate ? (await live.client.createDirect(person.user)).id : group.id);
  return (
    <li>
      <button className="hit" onClick={() => attempt(open(), refusals().create)}>
        <Avatar id={person.user} name={person.name} picture={person.picture} size="medium" />
        <span className="text">
          <bdi className="name one-line">{person.name}</bdi>
          <span className="excerpt">{rich("In {name}", { name: <bdi>{live.face(group).name}</bdi> })}</span>
        </span>
      </button>
    </li>
  );
}
