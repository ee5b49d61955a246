import type { Message } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";

/** ReactedDialog says who has answered a message with what. */
export function ReactedDialog({ message: m, live, close }: { message: Message; live: Live; close: () => void }) {
  const count = m.reactions.reduce((n, r) => n + r.count, 0);
  return (
    <Dialog title={t("{count} reaction|{count} reactions", { count })} close={close} flush>
      <ul>
        {m.reactions.flatMap((r) => [
          ...r.users.map((u) => {
            const p = live.person(u);
            return (
              <li className="person" key={`${r.emoji} ${u}`}>
                <Avatar id={u} name={p.name} picture={p.picture} size="medium" />
                <span className="text"><bdi className="one-line">{live.name(u)}</bdi></span>
                <span className="big-emoji">{r.emoji}</span>
              </li>
            );
          }),
          ...(r.count > r.users.length ? [<li className="person" key={r.emoji}><span className="text">{r.users.length > 0 ? t("{count} more", { count: r.count - r.users.length }) : t("{count} people|{count} people", { count: r.count })}</span><span className="big-emoji">{r.emoji}</span></li>] : []),
        ])}
      </ul>
    </Dialog>
  );
}
