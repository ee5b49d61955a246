import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { Confirm } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { may } from "../base/may.ts";
import { VerifyDialog } from "../ui/on-demand.tsx";
import { attempt } from "../ui/Toasts.tsx";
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

/** A switch that asks for confirmation before it turns on. Keep it outside forms, which its dialog would submit. */
export function EncryptionSwitch({ on, set }: { on: boolean; set: (on: boolean) => void }) {
  const { canEncrypt, lastOnline } = useLive("connection");
  const [asking, ask] = useState(false);
  if ((!canEncrypt || lastOnline?.cannotEncrypt) && !on) return null;
  return (
    <>
      <button className="option" role="switch" aria-checked={on} disabled={!isSecureContext} onClick={() => (on ? set(false) : ask(true))}>
        <Icon name="lock" />
        <span>
          {t("End-to-end encryption")}
          <small>{isSecureContext ? t("Only members can read the messages") : t("Needs HTTPS")}</small>
        </span>
        <span className="toggle" />
      </button>
      {asking && (
        <Confirm
          title={t("Turn on end-to-end encryption?")}
          action={t("Turn on")}
          close={() => ask(false)}
          act={() => set(true)}
          text={t(
            "This is permanent: it can’t be turned off for this conversation. " +
              "Only the members’ devices will be able to read new messages and files. " +
              "A new device gets the earlier ones only by linking or from a backup. Names, pictures and descriptions are not encrypted.",
          )}
        />
      )}
    </>
  );
}
