import type { Device } from "@parleychat/client";
import { seenTime } from "./format.ts";
import { Icon } from "./Icon.tsx";

export const deviceTitle = (d: Device): string => [d.name || (d.id ? "Unnamed device" : "Other clients"), d.platform].filter(Boolean).join(" on ");

/** One of the user's devices. */
export function DeviceRow({ device: d, unlinked, revoke }: { device: Device; unlinked?: boolean; revoke?: () => void }) {
  const seen = d.current ? "This device" : d.online ? "online" : d.lastSeen ? seenTime(d.lastSeen.getTime()) : "";
  return (
    <li className="person">
      <span className={`device-icon ${d.online ? "online" : ""}`}><Icon name="devices" /></span>
      <span className="text">
        <bdi className="one-line">{deviceTitle(d)}</bdi>
        <small>{seen}{unlinked && <>{seen && " · "}<b className="unlinked">Not linked</b></>}</small>
      </span>
      {revoke && d.id && <button className="button danger small" aria-label={`Log out ${deviceTitle(d)}`} onClick={revoke}>Log out</button>}
    </li>
  );
}
