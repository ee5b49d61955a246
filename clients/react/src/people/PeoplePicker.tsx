import { useState } from "react";
import { Avatar } from "../ui/Avatar.tsx";
import { composing } from "../base/device.ts";
import { rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { usePeople } from "./user-search.ts";
import { UserIdLine } from "./UserIdLine.tsx";

interface Props {
  chosen: readonly string[];
  choose: (users: string[]) => void;
  without?: ReadonlySet<string>; // those who belong already
  first?: boolean; // the dialog's focus begins here
}

/** PeoplePicker chooses any number of people: from those known, or by name. */
export function PeoplePicker({ chosen, choose, without, first }: Props) {
  const live = useLive("list", "people");
  const [text, setText] = useState("");
  const named = text.trim();
  const people = usePeople(live, named);
  const found = people.found.filter((p) => !without?.has(p.user));
  const other = people.other && !without?.has(named) && !chosen.includes(named);
  const idFirst = other && !people.byName; // Enter chooses the first row

  const toggle = (user: string) => {
    choose(chosen.includes(user) ? chosen.filter((u) => u !== user) : [...chosen, user]);
    setText("");
  };

  const byId = (
    <li>
      <button type="button" className="option" onClick={() => toggle(named)}>
        <Avatar id={named} name={named} size="medium" />
        <span className="one-line">
          {rich("Add {name}", {
            name: (
              <b>
                <bdi>{named}</bdi>
              </b>
            ),
          })}
        </span>
      </button>
    </li>
  );
  return (
    <div className="picker">
      <div className="chips">
        {chosen.map((u) => {
          const p = live.person(u);
          return (
            <span className="chip" key={u}>
              <Avatar id={u} name={p.name} picture={p.picture} />
              <bdi className="one-line">{p.name}</bdi>
              <button type="button" aria-label={t("Remove {name}", { name: p.name })} onClick={() => toggle(u)}>
                <Icon name="close" />
              </button>
            </span>
          );
        })}
      </div>
      <input
        className="input"
        placeholder={t("Add people by name")}
        aria-label={t("Add people by name")}
        autoComplete="off"
        autoCapitalize="none"
        spellCheck="false"
        dir="auto"
        value={text}
        data-first={first || undefined}
        onChange={(e) => setText(e.currentTarget.value)}
        onKeyDown={(e) => {
          if (composing(e)) return;
          if (e.key === "Enter" && named) {
            e.preventDefault();
            if (idFirst) toggle(named);
            else if (found[0]) toggle(found[0].user);
          }
          if (e.key === "Backspace" && !text && chosen.length > 0) choose(chosen.slice(0, -1));
        }}
      />
      <ul className="picker-list">
        {idFirst && byId}
        {found.map((p) => (
          <li key={p.user}>
            <button type="button" className="option" role="checkbox" aria-checked={chosen.includes(p.user)} onClick={() => toggle(p.user)}>
              <Avatar id={p.user} name={p.name} picture={p.picture} size="medium" />
              <span className="one-line picker-name">
                <bdi>{p.name}</bdi>
                <UserIdLine person={p} />
              </span>
              <span className="box">{chosen.includes(p.user) && <Icon name="check" />}</span>
            </button>
          </li>
        ))}
        {other && !idFirst && byId}
      </ul>
    </div>
  );
}
