import type { Message } from "@parleychat/client";
import { formatList, formatNumber, t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";

interface Props {
  message: Message;
  live: Live;
  react: ((emoji: string) => void) | undefined;
}

const shown = 6; // different ones; the others are counted

/** Reactions stand below a message. To press one gives the same, or takes one's own back. */
export function Reactions({ message: m, live, react }: Props) {
  const more = m.reactions.slice(shown).reduce((n, r) => n + r.count, 0);
  return (
    <div className={`reactions ${m.own ? "own" : ""}`}>
      {m.reactions.slice(0, shown).map((r) => {
        const who = whoReacted(r, live);
        return (
          <button key={r.emoji} className="reaction" aria-pressed={r.mine} title={who} aria-label={`${r.emoji} ${r.count}${who && `: ${who}`}`} disabled={!react} onClick={() => react?.(r.mine ? "" : r.emoji)}>
            <span>{r.emoji}</span>{r.count > 1 && <span className="count">{formatNumber(r.count)}</span>}
          </button>
        );
      })}
      {more > 0 && <span className="reaction">+{formatNumber(more)}</span>}
    </div>
  );
}

/** whoReacted names them: the user first, and how many there are besides. */
function whoReacted(r: Message["reactions"][number], live: Live): string {
  const others = r.users.filter((u) => u !== live.client.user).map((u) => live.name(u));
  const names = [...(r.mine ? [t("You")] : []), ...others].slice(0, 10);
  const rest = r.count - names.length;
  if (names.length === 0) return "";
  return rest > 0 ? t("{names} and {count} more", { names: formatList(names, true), count: rest }) : formatList(names);
}
