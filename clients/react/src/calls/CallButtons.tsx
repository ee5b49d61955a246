import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { CallIcon } from "./CallIcon.tsx";
import { mayCall } from "./may-call.ts";
import { useSession } from "./session.ts";

/** CallButtons starts a call from a conversation's header. */
export function CallButtons({ conversation: c }: { conversation: Conversation }) {
  const { client } = useLive("connection");
  const session = useSession();
  if (!mayCall(client, c)) return null;
  return (
    <span className="call-buttons">
      <button className="icon-button" aria-label={t("Voice call")} onClick={() => void session.start(c.id, false)}>
        <CallIcon name="phone" />
      </button>
      <button className="icon-button" aria-label={t("Video call")} onClick={() => void session.start(c.id, true)}>
        <CallIcon name="camera" />
      </button>
    </span>
  );
}
