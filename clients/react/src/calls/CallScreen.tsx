import { useEffect, useState } from "react";
import type { CurrentCall } from "@parleychat/client/calls";
import { durationOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Icon } from "../ui/Icon.tsx";
import { CallControls } from "./CallControls.tsx";
import { CallGrid } from "./CallGrid.tsx";
import { Modal } from "./Modal.tsx";
import { useSession } from "./session.ts";

/** CallScreen shows the current call: over the whole page, or as a bar while the user reads their chats. */
export function CallScreen({ call }: { call: CurrentCall }) {
  const live = useLive("people", call.conversation);
  const session = useSession("media");
  const c = live.client.conversation(call.conversation);
  const name = c ? live.face(c).name : "";
  const label = t("Call with {name}", { name });
  const heading = (
    <span className="call-heading">
      <bdi className="one-line">{name}</bdi>
      <Status call={call} />
    </span>
  );
  if (session.minimized) {
    return (
      <section className="call-bar" aria-label={label}>
        <button className="call-return" title={t("Return to call")} onClick={() => session.setMinimized(false)}>
          <Icon name="down" />
          <span className="hidden-text">{t("Return to call")}</span>
          {heading}
        </button>
        <CallControls />
      </section>
    );
  }
  const minimize = () => session.setMinimized(true);
  return (
    <Modal className="call-screen" label={label} cancel={minimize}>
      <div className="call-top">
        <button className="call-control" aria-label={t("Show chats")} title={t("Show chats")} onClick={minimize}>
          <Icon name="chat" />
        </button>
        {heading}
        {call.access?.key && (
          <span className="call-lock">
            <Icon name="lock" />
            {t("End-to-end encrypted")}
          </span>
        )}
      </div>
      {[...new Set(session.capture.problems.values())].filter(Boolean).map((text) => (
        <p key={text} className="call-notice" role="alert">
          {text}
        </p>
      ))}
      {session.capture.tracks.has("screen") && <p className="call-notice">{t("You are sharing your screen.")}</p>}
      {session.room?.soundBlocked && (
        <button className="call-notice" onClick={() => session.room?.startSound()}>
          {t("Turn sound on")}
        </button>
      )}
      <CallGrid call={call} />
      <CallControls />
    </Modal>
  );
}

function Status({ call }: { call: CurrentCall }) {
  const { room, answeredAt } = useSession("media");
  const [, setTicks] = useState(0);
  useEffect(() => {
    const timer = setInterval(() => setTicks((n) => n + 1), 1_000);
    return () => clearInterval(timer);
  }, []);
  if (call.access && !call.answered) return <small role="status">{call.busy ? t("In another call") : t("Ringing…")}</small>;
  if (!room?.connected || answeredAt === undefined) return <small role="status">{t("Connecting…")}</small>;
  if (room.others().length === 0) return <small role="status">{t("Waiting for others to connect…")}</small>;
  return <small role="timer">{durationOf(Math.max(Date.now() - answeredAt, 0) / 1_000)}</small>;
}
