import { useLayoutEffect, useRef } from "react";
import { Avatar } from "../ui/Avatar.tsx";
import { t } from "../base/i18n.ts";
import type { Person } from "../state/live.ts";
import { UserIdLine } from "../people/UserIdLine.tsx";

interface Props {
  id: string;
  people: readonly Person[];
  at: number; // which one Enter takes
  choose: (person: Person) => void;
}

/** MentionList stands above the field while a name is written behind an @. The focus stays
 * in the field. */
export function MentionList({ id, people, at, choose }: Props) {
  const box = useRef<HTMLUListElement>(null);
  useLayoutEffect(() => void box.current!.children[at]?.scrollIntoView({ block: "nearest" }), [at]); // newer browsers return a promise
  return (
    <ul className="mention-list" id={id} ref={box} role="listbox" aria-label={t("People to mention")}>
      {people.map((p, i) => (
        <li key={p.user} id={`${id}-${i}`} className="option" role="option" aria-selected={i === at} onPointerDown={(e) => { e.preventDefault(); choose(p); }}>
          <Avatar id={p.user} name={p.user && p.name} group={!p.user} picture={p.picture} size="small" />
          <span className="one-line"><bdi>{p.name}</bdi>{p.user ? <UserIdLine person={p} /> : <small>{t("Notify all members")}</small>}</span>
        </li>
      ))}
    </ul>
  );
}
