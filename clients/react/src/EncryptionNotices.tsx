import type { Conversation, DeviceNotice, EncryptionStatus, UnverifiedDevice, UserId } from "@parleychat/client";
import { listed } from "./format.ts";
import { Icon } from "./Icon.tsx";
import type { Live } from "./live.ts";

/** Stands for a run of messages that were sent while this device was not in the group. */
export function HistoryNotice() {
  return <p className="notice"><Icon name="lock" /><span>Some messages aren’t available on this device. They were encrypted before it joined the conversation.</span></p>;
}

interface DevicesProps {
  notice: DeviceNotice;
  unverified: readonly UnverifiedDevice[];
  live: Live;
  verify: (user: UserId) => void;
}

/** Reports that a member's devices or account key changed, and leads to the safety number. */
export function DevicesNotice({ notice: { user, kind }, unverified, live, verify }: DevicesProps) {
  const own = user === live.client.user;
  const text = kind === "identity"
    ? "account key changed, and so did the safety number. This happens after losing a device, or logging out without a backup."
    : `devices changed, and ${unverified.some((d) => d.user === user) ? "one is unverified" : "so did the safety number"}.`;
  return (
    <button className="notice warn" aria-haspopup="dialog" onClick={() => verify(user)}>
      <Icon name="key" />
      <span>{own ? "Your" : <><bdi>{live.name(user)}</bdi>’s</>} {text} <u>{own ? "Review" : "Verify"}</u></span>
    </button>
  );
}

interface Props {
  conversation: Conversation;
  status: EncryptionStatus | undefined;
  live: Live;
}

/** Explains, above the input, who cannot read yet and why drafts are waiting. */
export function WaitingNotice(props: Props) {
  const text = waitingText(props);
  return <div className="encryption-status" role="status">{text && <p><Icon name="info" /><span>{text}</span></p>}</div>;
}

function waitingText({ conversation: c, status, live }: Props): string {
  if (!status?.joined) return live.client.drafts(c.id).some((d) => d.status === "queued") ? "Your messages will be sent once this device has set up encryption." : "";
  const { waitingFor } = status;
  if (waitingFor.length === 0) return "";
  const who = waitingFor.length > 3 ? `${waitingFor.length} members` : listed(waitingFor.map((u) => live.name(u)));
  return c.kind === "direct" || waitingFor.length >= c.size - 1
    ? `Waiting for ${who} to log in with an app that supports encryption. This device delivers your messages after that.`
    : `${who} can’t read messages here until they log in with an app that supports encryption. Yours can be resent then.`;
}
