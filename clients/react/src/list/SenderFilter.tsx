import { useState } from "react";
import type { ConversationId, SearchHit } from "@parleychat/client";
import { composing } from "../base/device.ts";
import { t } from "../base/i18n.ts";
import { acquainted, matching, membersOf } from "../people/people.ts";
import { useLive, type Person } from "../state/live.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { FilterChoice } from "./FilterChoice.tsx";
import { useFoundPeople } from "./PersonHit.tsx";

const offeredMax = 5;

interface Props {
  sender: Person | undefined;
  choose: (sender: Person | undefined) => void;
  conversation: ConversationId | undefined;
  hits: readonly SearchHit[];
  deviceOnly: boolean;
}

/** SenderFilter offers people, and more as the user types a name: the authors of the results and the chat's members first. */
export function SenderFilter({ sender, choose, conversation, hits, deviceOnly }: Props) {
  const live = useLive("people");
  const [typed, setTyped] = useState("");
  const sought = typed.trim();
  const inGroups = useFoundPeople(sought, undefined, deviceOnly);
  const known = () => [
    ...[sender?.user ?? "", live.client.user, ...hits.map((hit) => hit.message.from)].filter(Boolean).map((user) => live.person(user)),
    ...membersOf(conversation ? live.client.conversation(conversation)?.members : [], live),
    ...acquainted(live),
    ...inGroups.found.map((found) => found.person),
  ];
  const people = [...new Map(known().map((p) => [p.user, p])).values()];
  const offered = sought ? matching(people, sought, offeredMax) : people.slice(0, offeredMax);
  const none = offered.length === 0 && !inGroups.loading;
  return (
    <>
      <input
        className="input"
        placeholder={t("Name")}
        aria-label={t("Name")}
        autoComplete="off"
        dir="auto"
        value={typed}
        onChange={(e) => setTyped(e.currentTarget.value)}
        onKeyDown={(e) => {
          if (e.key !== "Enter" || composing(e) || !sought || !offered[0]) return;
          e.preventDefault(); // the key would also press the chip, which gets the focus
          choose(offered[0]);
        }}
      />
      <div aria-live="polite">
        {!sought && (
          <FilterChoice chosen={!sender} choose={() => choose(undefined)}>
            <span>{t("Anyone")}</span>
          </FilterChoice>
        )}
        {offered.map((person) => (
          <FilterChoice key={person.user} chosen={person.user === sender?.user} choose={() => choose(person)}>
            <Avatar id={person.user} name={person.name} picture={person.picture} size="small" />
            <bdi className="one-line">{person.name}</bdi>
          </FilterChoice>
        ))}
        {none && inGroups.more && <button onClick={inGroups.more}>{t("Search for more people")}</button>}
        {none && !inGroups.more && <small>{t("No results")}</small>}
      </div>
    </>
  );
}
