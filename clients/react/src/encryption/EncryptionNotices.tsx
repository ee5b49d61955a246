import type { Conversation, DeviceNotice, EncryptionStatus, UnverifiedDevice, UserId } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { deviceChangeText, historyText, waitingText } from "./notice-texts.ts";

/** Stands for a run of messages that were sent while this device was not in the group. */
export function HistoryNotice() {
  return (
    <p className="notice">
      <Icon name="lock" />
      <span>{historyText()}</span>
    </p>
  );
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
  const unsigned = unverified.some((d) => d.user === user);
  const text = deviceChangeText({ user, kind }, unverified, live);
  return (
    <button className="notice warn" aria-haspopup="dialog" onClick={() => verify(user)}>
      <Icon name="key" />
      <span>
        {text} <u>{own || unsigned ? t("Review") : t("Verify")}</u>
      </span>
    </button>
  );
}

interface Props {
  conversation: Conversation;
  status: EncryptionStatus | undefined;
  live: Live;
}

/** Explains, above the input, who cannot read yet and why drafts are waiting. */
export function WaitingNotice({ conversation, status, live }: Props) {
  const text = waitingText(conversation, status, live);
  return (
    <div className="encryption-status" role="status">
      {text && (
        <p>
          <Icon name="info" />
          <span>{text}</span>
        </p>
      )}
    </div>
  );
}
