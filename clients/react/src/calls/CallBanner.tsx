import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { CallIcon } from "./CallIcon.tsx";
import { mayCall } from "./may-call.ts";
import { useSession } from "./session.ts";

/** CallBanner offers a conversation's open call to a user who is not in it. */
export function CallBanner({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive("connection");
  const session = useSession();
  if (!c.call || !mayCall(client, c) || session.calls.state.current?.conversation === c.id) return null;
  return (
    <div className="call-banner">
      <span role="status">{t("Call in progress")}</span>
      <button className="icon-button" aria-label={t("Join with video")} onClick={() => session.join(c.id, true)}>
        <CallIcon name="camera" />
      </button>
      <button className="button primary small" onClick={() => session.join(c.id, false)}>
        {t("Join call")}
      </button>
    </div>
  );
}
