import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { may } from "../base/may.ts";
import { VerifyDialog } from "../ui/on-demand.tsx";
import { attempt } from "../ui/Toasts.tsx";
import { EncryptionSwitch } from "./EncryptionSwitch.tsx";
import { UnverifiedNotice } from "./UnverifiedNotice.tsx";
import { Verified } from "./Verified.tsx";

/** Turns encryption on from the details, and afterwards leads to the safety numbers. */
export function EncryptionChoice({ conversation: c }: { conversation: Conversation }) {
  const { client, canEncrypt, lastOnline } = useLive("connection");
  const [verifying, verify] = useState(false);
  if (!c.encrypted && (!may.encrypt(c) || !canEncrypt || lastOnline?.cannotEncrypt)) return null;
  return (
    <div className="section">
      {c.encrypted ? (
        <button className="option" onClick={() => verify(true)}>
          <Icon name="lock" />
          <span>
            {t("End-to-end encrypted")}
            <small>{c.kind === "group" ? t("Verify safety numbers") : t("Verify safety number")}</small>
          </span>
          {c.peer && <Verified conversation={c} user={c.peer.user} />}
        </button>
      ) : (
        <EncryptionSwitch on={false} set={() => void attempt(client.describe(c.id, { encrypted: true }))} />
      )}
      <UnverifiedNotice conversation={c} />
      {verifying && <VerifyDialog conversation={c} close={() => verify(false)} />}
    </div>
  );
}
