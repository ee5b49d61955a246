import { useEffect } from "react";
import type { Conversation, ConversationId } from "@parleychat/client";
import { rich } from "../base/i18n.ts";
import { matching } from "../people/people.ts";
import { useLive, type Person } from "../state/live.ts";
import { useMayCreate } from "../state/use-may-create.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { attempt, refusals } from "../ui/Toasts.tsx";
import { useConversations, type UseConversationsOptions } from "./use-conversations.ts";

/** The members of this many of the newest groups are fetched for a search. */
const groupsMax = 50;
const shownMax = 10;

interface Found {
  person: Person;
  /** A group that the user shares with them. */
  group: Conversation;
}

/** Returns the matching members of the user's groups, except those who are listed as a chat. The query stays on the device. */
export function useFoundPeople(query: string, filter: UseConversationsOptions["filter"]): Found[] {
  const { client } = useLive();
  const conversations = [...useConversations({ filter }).conversations, ...useConversations({ filter, archived: true }).conversations];
  const groups = conversations.filter((c) => c.kind === "group" && !c.left);
  const searching = query.trim() !== "";
  const online = client.connection.status === "online";
  useEffect(() => {
    if (!searching || !online) return;
    let stale = false;
    async function fetchMembers() {
      for (const group of groups.slice(0, groupsMax)) {
        if (!stale && !group.members) await client.members(group.id).catch(() => undefined);
      }
    }
    void fetchMembers();
    return () => {
      stale = true;
    };
  }, [client, searching, online]);

  if (!searching) return [];
  const listed = new Set(["", client.user, ...conversations.map((c) => c.peer?.user)]);
  const found: Found[] = [];
  for (const group of groups) {
    const others = (group.members ?? []).filter((m) => !m.service && !listed.has(m.user));
    for (const member of matching(others, query, shownMax - found.length)) {
      listed.add(member.user);
      found.push({ person: { ...member, name: member.name || member.user }, group });
    }
  }
  return found;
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
