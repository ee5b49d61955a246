import type { Message } from "@parleychat/client";
import type { Act } from "../state/actions.ts";
import { quick } from "./emoji.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";

interface Props {
  message: Message;
  act: Act;
  more: () => void;
  item?: boolean; // of a menu
}

/** QuickReactions answer a message with one press; the plus shows many more. */
export function QuickReactions({ message: m, act, more, item }: Props) {
  const mine = m.reactions.find((r) => r.mine)?.emoji;
  const offered = mine && !(quick as readonly string[]).includes(mine) ? [mine, ...quick.slice(0, -1)] : quick;
  const role = item ? "menuitem" as const : undefined;
  return (
    <div className="quick" role="group" aria-label={t("React")}>
      {offered.map((e) => (
        <button type="button" key={e} role={role} tabIndex={item ? -1 : 0} className={e === mine ? "mine" : ""} aria-label={e === mine ? t("Remove {emoji} reaction", { emoji: e }) : t("React with {emoji}", { emoji: e })} onClick={() => act("react", m, e === mine ? "" : e)}>{e}</button>
      ))}
      <button type="button" role={role} tabIndex={item ? -1 : 0} className="more-emoji" aria-label={t("More emoji")} onClick={more}><Icon name="plus" /></button>
    </div>
  );
}
