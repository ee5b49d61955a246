import { useState, type ReactNode } from "react";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { CallIcon } from "./CallIcon.tsx";
import { CallSettings } from "./CallSettings.tsx";
import type { Source } from "./capture.ts";
import { useSession } from "./session.ts";

const control = (label: string, look: string, icon: ReactNode, act: () => void) => (
  <button className={`call-control ${look}`} aria-label={label} title={label} onClick={act}>
    {icon}
  </button>
);

/** CallControls has the buttons of a call. A minimized call keeps those of whatever it is sending. */
export function CallControls() {
  const session = useSession("media");
  const { capture, minimized } = session;
  const [settings, setSettings] = useState(false);
  const muted = capture.muted || !capture.wants("microphone");
  const [camera, screen] = [capture.wants("camera"), capture.wants("screen")];
  const canShare = !!navigator.mediaDevices?.getDisplayMedia && !minimized;
  const toggle = (source: Source) => () => (capture.wants(source) ? capture.close(source) : void capture.open(source));
  const labels = {
    microphone: muted ? t("Turn microphone on") : t("Turn microphone off"),
    camera: camera ? t("Turn camera off") : t("Turn camera on"),
    screen: screen ? t("Stop sharing") : t("Share screen"),
  };
  return (
    <div className="call-controls">
      {control(labels.microphone, muted ? "lit" : "", <CallIcon name="microphone" off={muted} />, () => capture.setMuted(!muted))}
      {(camera || !minimized) && control(labels.camera, camera ? "" : "lit", <CallIcon name="camera" off={!camera} />, toggle("camera"))}
      {(screen || canShare) && control(labels.screen, screen ? "lit" : "", <CallIcon name="screen" />, toggle("screen"))}
      {!minimized && control(t("Call settings"), "", <Icon name="settings" />, () => setSettings(true))}
      {control(t("Hang up"), "stop", <CallIcon name="hangUp" />, () => session.hangUp())}
      {settings && <CallSettings close={() => setSettings(false)} />}
    </div>
  );
}
