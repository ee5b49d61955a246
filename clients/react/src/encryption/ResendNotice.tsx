import { useState } from "react";
import type { Conversation, ResendRequest, UnverifiedDevice, UserId } from "@parleychat/client";
import { deviceLabel } from "../base/device-label.ts";
import { rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";
import { useResendRequests } from "../state/use-encryption.ts";
import { resendText } from "./notice-texts.ts";

const shownMost = 3; // the next members appear as these are answered

interface Props {
  conversation: Conversation;
  unverified: readonly UnverifiedDevice[];
  verify: (user: UserId) => void;
}

/** Lists, above the input, the devices that ask for the user's messages and need approval. Each is approved on its own. */
export function ResendNotice({ conversation: c, unverified, verify }: Props) {
  const live = useLive("people");
  const requests = useResendRequests(c) ?? [];
  const [busy, setBusy] = useState(false);
  const users = [...new Set(requests.map((r) => r.user))].slice(0, shownMost);
  const devices = [...requests, ...unverified].map((d) => d.device);
  function resend({ user, device }: ResendRequest) {
    setBusy(true);
    void attempt(live.client.encryption.approveResend(c.id, user, device)).then(() => setBusy(false));
  }
  return (
    <div className="encryption-status resend-requests" role="status">
      {users.map((user) => {
        const asking = requests.filter((r) => r.user === user);
        return (
          <div key={user}>
            <p>
              <Icon name="alert" />
              <span>{resendText(user, requests, live)}</span>
              {!unverified.some((d) => d.user === user) && (
                <button className="button small" aria-haspopup="dialog" onClick={() => verify(user)}>
                  {t("Verify")}
                </button>
              )}
            </p>
            {asking.map((r) => (
              <p key={r.device} role="group" aria-label={t("Device {id}", { id: deviceLabel(r.device, devices) })}>
                <span>{rich("Device {id}", { id: <bdi>{deviceLabel(r.device, devices)}</bdi> })}</span>
                <button className="button small primary" disabled={busy} onClick={() => resend(r)}>
                  {r.seqs.length > 1 ? t("Resend {count}", { count: r.seqs.length }) : t("Resend")}
                </button>
              </p>
            ))}
          </div>
        );
      })}
    </div>
  );
}
