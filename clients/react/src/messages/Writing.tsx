import type { Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { may } from "../base/may.ts";
import { attempt } from "../ui/Toasts.tsx";

/** Writing follows the text of a streamed reply until it ends, and offers to stop it. */
export function Writing({ message: m, live }: { message: Message; live: Live }) {
  const c = live.client.conversation(m.conversation);
  const stop = () => attempt(live.client.stopReply(m.conversation, m.seq), { too_late: t("This reply has already ended.") });
  return (
    <span className="writing" dir="ltr">
      <span className="spinner" role="img" aria-label={t("Writing")} />
      {c && may.write(c) && (
        <button className="more" aria-label={t("Stop this reply")} onClick={stop}>
          {t("Stop")}
        </button>
      )}
    </span>
  );
}
