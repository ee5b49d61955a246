import type { Message } from "@parleychat/client";
import { formatNumber } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { reactionLabel, shownReactions, whoReacted } from "./labels.ts";

interface Props {
  message: Message;
  live: Live;
  react: ((emoji: string) => void) | undefined;
}

/** Reactions stand below a message. To press one gives the same, or takes one's own back. */
export function Reactions({ message: m, live, react }: Props) {
  const { shown, more } = shownReactions(m);
  return (
    <div className={`reactions ${m.own ? "own" : ""}`}>
      {shown.map((r) => {
        const who = whoReacted(r, live);
        return (
          <button
            key={r.emoji}
            className="reaction"
            aria-pressed={r.mine}
            title={who}
            aria-label={reactionLabel(r, live)}
            disabled={!react}
            onClick={() => react?.(r.mine ? "" : r.emoji)}
          >
            <span>{r.emoji}</span>
            {r.count > 1 && <span className="count">{formatNumber(r.count)}</span>}
          </button>
        );
      })}
      {more > 0 && <span className="reaction">+{formatNumber(more)}</span>}
    </div>
  );
}
