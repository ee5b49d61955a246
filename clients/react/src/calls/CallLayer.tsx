import { useEffect } from "react";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { CallBanner } from "./CallBanner.tsx";
import { CallButtons } from "./CallButtons.tsx";
import { CallCard } from "./CallCard.tsx";
import { CallScreen } from "./CallScreen.tsx";
import { RejoinBar } from "./RejoinBar.tsx";
import { RingingDialog } from "./RingingDialog.tsx";
import { useSession } from "./session.ts";
import { useTone } from "./use-tone.ts";
import "../styles/dialogs.css";
import "../styles/calls.css";

/** CallLayer rings and shows the current call. While it is mounted, conversations have the parts of calls. */
export function CallLayer() {
  const live = useLive();
  const session = useSession();
  const { current, incoming } = session.calls.state;
  const covering = !!current && !session.minimized;
  useEffect(() => session.run(), [session]);
  useEffect(() => {
    live.callParts = { Buttons: CallButtons, Banner: CallBanner, Card: CallCard, covering };
    live.changed("call parts");
    return () => {
      live.callParts = undefined;
      live.changed("call parts");
    };
  }, [live, covering]);

  const [ringing] = incoming;
  // During a call, a second one gets the quiet tone.
  const waiting = ringing || (current?.access && !current.answered);
  useTone(waiting ? (current ? "ringback" : "ring") : undefined, live.client.device);
  return (
    <>
      {current && <CallScreen call={current} />}
      {session.interrupted && <RejoinBar call={session.interrupted} />}
      {session.failure && (
        <Dialog title={t("Call failed")} close={() => session.dismissFailure()}>
          <p className="lead">{session.failure}</p>
        </Dialog>
      )}
      {ringing && <RingingDialog key={`${ringing.conversation} ${current?.conversation}`} call={ringing} />}
    </>
  );
}
