import { useState } from "react";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Confirm } from "../ui/Dialog.tsx";
import { Icon } from "../ui/Icon.tsx";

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
