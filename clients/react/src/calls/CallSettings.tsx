import { useEffect, useState } from "react";
import { formatNumber, t } from "../base/i18n.ts";
import { kept } from "../base/kept.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { useSession } from "./session.ts";

type Role = "microphone" | "camera" | "speaker";

function useDevices(): MediaDeviceInfo[] {
  const [devices, setDevices] = useState<MediaDeviceInfo[]>([]);
  useEffect(() => {
    const list = () => void navigator.mediaDevices?.enumerateDevices().then(setDevices, () => undefined);
    list();
    navigator.mediaDevices?.addEventListener("devicechange", list);
    return () => navigator.mediaDevices?.removeEventListener("devicechange", list);
  }, []);
  return devices.filter((device) => device.deviceId); // it has none until the user has allowed its kind
}

/** CallSettings chooses the devices, for this call and later ones. */
export function CallSettings({ close }: { close: () => void }) {
  const session = useSession();
  const devices = useDevices();
  const choose = (role: Role, id: string) => {
    kept.set(`call.${role}`, id);
    if (role === "speaker") session.room?.applySpeaker();
    else if (session.capture.wants(role)) void session.capture.open(role);
  };
  const field = (role: Role, kind: MediaDeviceKind, label: string) => {
    const choices = devices.filter((device) => device.kind === kind);
    const inUse = role === "speaker" ? undefined : session.capture.tracks.get(role)?.getSettings().deviceId;
    const chosen = choices.find((device) => device.deviceId === (inUse ?? kept.get(`call.${role}`))) ?? choices[0];
    return (
      <label className="field">
        <span>{label}</span>
        <select
          key={choices.length}
          className="input"
          disabled={!chosen}
          defaultValue={chosen?.deviceId}
          onChange={(e) => choose(role, e.currentTarget.value)}
        >
          {choices.map((device, i) => (
            <option key={device.deviceId} value={device.deviceId}>
              {device.label || `${label} ${formatNumber(i + 1)}`}
            </option>
          ))}
        </select>
      </label>
    );
  };
  return (
    <Dialog title={t("Call settings")} close={close}>
      {field("microphone", "audioinput", t("Microphone"))}
      {field("camera", "videoinput", t("Camera"))}
      {"setSinkId" in HTMLMediaElement.prototype && field("speaker", "audiooutput", t("Speaker"))}
    </Dialog>
  );
}
