import type { Message } from "@parleychat/client";
import type { Act } from "../state/actions.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { quickReactions } from "./labels.ts";

interface Props {
  message: Message;
  act: Act;
  more: () => void;
  item?: boolean; // of a menu
}

/** QuickReactions answer a message with one press; the plus shows many more. */
export function QuickReactions({ message: m, act, more, item }: Props) {
  const role = item ? "menuitem" as const : undefined;
  return (
    <div className="quick" role="group" aria-label={t("React")}>
      {quickReactions(m).map(({ emoji: e, mine, label }) => (
        <button type="button" key={e} role={role} tabIndex={item ? -1 : 0} className={mine ? "mine" : ""} aria-label={label} onClick={() => act("react", m, mine ? "" : e)}>{e}</button>
      ))}
      <button type="button" role={role} tabIndex={item ? -1 : 0} className="more-emoji" aria-label={t("More emoji")} onClick={more}><Icon name="plus" /></button>
    </div>
  );
}
