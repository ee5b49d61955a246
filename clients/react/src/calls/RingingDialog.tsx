import type { IncomingCall } from "@parleychat/client/calls";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { attempt } from "../ui/Toasts.tsx";
import { CallIcon } from "./CallIcon.tsx";
import { Modal } from "./Modal.tsx";
import { useSession } from "./session.ts";

/** RingingDialog lets the user answer or decline. */
export function RingingDialog({ call: { conversation: id, from, video } }: { call: IncomingCall }) {
  const live = useLive("people", id);
  const session = useSession();
  const c = live.client.conversation(id);
  if (!c) return null;
  const face = live.face(c);
  const label = t("{name} is calling", { name: live.name(from) });
  const decline = () => void attempt(session.calls.decline(id));
  return (
    <Modal className="dialog call-ringing" label={label} cancel={decline}>
      <Avatar {...face} size="huge" />
      <h2 dir="auto">{face.name}</h2>
      {face.group && <p>{label}</p>}
      <p>{video ? t("Video call") : t("Voice call")}</p>
      {session.calls.state.current && <p>{t("Answering ends your current call.")}</p>}
      <div className="call-answers">
        <button className="stop" onClick={decline}>
          <CallIcon name="hangUp" />
          {t("Decline#call")}
        </button>
        {video && (
          <button onClick={() => session.join(id, false)}>
            <CallIcon name="camera" off />
            {t("Voice only")}
          </button>
        )}
        <button className="go" onClick={() => session.join(id, video)}>
          <CallIcon name={video ? "camera" : "phone"} />
          {t("Answer#call")}
        </button>
      </div>
    </Modal>
  );
}
