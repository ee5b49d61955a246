import { useState } from "react";
import type { Conversation, UserId } from "@parleychat/client";
import { rich, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";
import { useResendRequests } from "../state/use-encryption.ts";

const shownMost = 3; // the next members appear as these are answered

/** Lists, above the input, the members whose unverified devices ask for the user's messages. */
export function ResendNotice({ conversation: c, verify }: { conversation: Conversation; verify: (user: UserId) => void }) {
  const live = useLive("people");
  const requests = useResendRequests(c) ?? [];
  const [busy, setBusy] = useState(false);
  function resend(user: UserId) {
    setBusy(true);
    void attempt(live.client.encryption.approveResend(c.id, user)).then(() => setBusy(false));
  }
  return (
    <div className="encryption-status" role="status">
      {[...new Set(requests.map((r) => r.user))].slice(0, shownMost).map((user) => {
        const count = new Set(requests.flatMap((r) => (r.user === user ? r.seqs : []))).size;
        return (
          <p key={user}>
            <Icon name="alert" />
            <span>{rich("Not delivered: {name} has a new device.", { name: <bdi>{live.name(user)}</bdi> })}</span>
            <span className="actions">
              <button className="button small" aria-haspopup="dialog" onClick={() => verify(user)}>
                {t("Verify")}
              </button>
              <button className="button small primary" disabled={busy} onClick={() => resend(user)}>
                {count > 1 ? t("Resend {count}", { count }) : t("Resend")}
              </button>
            </span>
          </p>
        );
      })}
    </div>
  );
}
