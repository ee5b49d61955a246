import { useRef, useState } from "react";
import type { ConversationId, SearchHit } from "@parleychat/client";
import { composing } from "../base/device.ts";
import { t } from "../base/i18n.ts";
import { acquainted, matching, membersOf } from "../people/people.ts";
import { useLive, type Person } from "../state/live.ts";
import { useFoundPeople } from "./PersonHit.tsx";

const offeredMax = 5;

interface Props {
  sender: Person | undefined;
  choose: (sender: Person | undefined) => void;
  conversation: ConversationId | undefined;
  hits: readonly SearchHit[];
  deviceOnly: boolean;
}

/** SenderFilter offers people as the user types a name: the authors of the results and the chat's members first. */
export function SenderFilter({ sender, choose, conversation, hits, deviceOnly }: Props) {
  const live = useLive("people");
  const input = useRef<HTMLInputElement>(null);
  const [typed, setTyped] = useState("");
  const sought = sender ? "" : typed.trim();
  const inGroups = useFoundPeople(sought, undefined, deviceOnly);
  const known = () => [
    ...[live.client.user, ...hits.map((hit) => hit.message.from)].filter(Boolean).map((user) => live.person(user)),
    ...membersOf(conversation ? live.client.conversation(conversation)?.members : [], live),
    ...acquainted(live),
    ...inGroups.found.map((found) => found.person),
  ];
  const offered = sought ? matching([...new Map(known().map((p) => [p.user, p])).values()], sought, offeredMax) : [];
  const none = sought && offered.length === 0 && !inGroups.loading;
  const pick = (person: Person) => {
    choose(person);
    input.current!.focus();
  };
  return (
    <div className="field wide">
      <label className="field">
        <span>{t("Sent by")}</span>
        <input
          ref={input}
          className="input"
          placeholder={t("Name")}
          autoComplete="off"
          value={sender?.name ?? typed}
          onChange={(e) => {
            setTyped(e.currentTarget.value);
            choose(undefined);
          }}
          onKeyDown={(e) => {
            if (e.key === "Enter" && !composing(e) && offered[0]) pick(offered[0]);
          }}
        />
      </label>
      <div className="search-scope" aria-live="polite">
        {offered.map((person) => (
          <button key={person.user} className="one-line" onClick={() => pick(person)}>
            <bdi>{person.name}</bdi>
          </button>
        ))}
        {none && inGroups.more && <button onClick={inGroups.more}>{t("Search for more people")}</button>}
        {none && !inGroups.more && <small>{t("No results")}</small>}
      </div>
    </div>
  );
}
