import { useState } from "react";
import { groupCode } from "@parleychat/client";
import { CodeForm } from "./CodeForm.tsx";
import { CodeMistake, CodeText } from "./CodeText.tsx";
import { Confirm, Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { useTransfer } from "./use-transfer.ts";

interface Props {
  code: string;
  /** What has become of the previous code. After a revocation, its backup stays if it may have the last copy of a message. */
  previous: "none" | "ended" | "uncertain";
  /** Why there is a new code, if the user has not asked for one. */
  why?: string;
  close: () => void;
}

/** Shows a new recovery code, which no device keeps, and has the user enter it to confirm that they saved it. */
export function RecoveryCodeDialog({ code, previous, why, close }: Props) {
  const { client, unfinished } = useLive();
  const transfer = useTransfer();
  const [confirming, setConfirming] = useState(false);
  const [leaving, setLeaving] = useState(false);
  const [mistake, setMistake] = useState<{ code: string; group: number | undefined }>();
  const groups = groupCode(code);

  function compare(entered: string) {
    const typed = groupCode(entered);
    const wrong = groups.findIndex((group, i) => group !== typed[i]);
    // If the first group after the prefix and the last one both differ, it is probably another code.
    const another = typed[1] !== groups[1] && typed.at(-1) !== groups.at(-1);
    if (wrong >= 0) return setMistake({ code: entered, group: another ? undefined : wrong + 1 });
    setMistake(undefined);
    transfer.run(
      () => client.encryption.confirmRecoveryCode(code),
      () => {
        unfinished.end();
        close();
      },
    );
  }

  if (confirming) {
    const back = () => {
      setMistake(undefined);
      setConfirming(false);
    };
    return (
      <Dialog key="confirm" title={t("Confirm your recovery code")} close={back}>
        <p className="lead">{t("Paste or type the code from where you saved it.")}</p>
        <CodeForm label={t("Recovery code")} action={t("Confirm")} submit={compare}>
          <p className="error-text" role="alert">
            {!mistake && transfer.error}
            {mistake && t("This isn’t your new recovery code. Check what you saved.")}
            {mistake?.group && " " + t("Check group {group}.", { group: String(mistake.group) })}
          </p>
          {mistake && <CodeMistake {...mistake} />}
        </CodeForm>
        <button className="button plain" onClick={back}>
          {t("Show the code again")}
        </button>
      </Dialog>
    );
  }
  return (
    <Dialog
      key="show"
      title={t("Save your recovery code")}
      close={() => setLeaving(true)}
      footer={
        <button className="button primary" onClick={() => setConfirming(true)}>
          {t("I have saved it")}
        </button>
      }
    >
      {why && <p className="lead">{why}</p>}
      <p className="lead">
        {previous === "ended" && <b>{t("Your previous code stops working once you confirm this one.")} </b>}
        {previous === "uncertain" && <b>{t("Keep your previous code only if messages are missing in this browser.")} </b>}
        {t("Keep this code somewhere safe, such as a password manager. It is the only way to open your backup, and it is shown only once.")}
      </p>
      <CodeText code={code}>
        <a
          className="button plain small"
          download="parley-recovery-code.txt"
          href={`data:text/plain,${encodeURIComponent(groups.join(" "))}%0A`}
        >
          <Icon name="download" />
          {t("Download")}
        </a>
      </CodeText>
      {leaving && (
        <Confirm
          title={t("Close without confirming?")}
          action={t("Close anyway")}
          close={() => setLeaving(false)}
          act={close}
          text={t("This code can’t be shown again. Without it, your backup is useless until you make a new code.")}
        />
      )}
    </Dialog>
  );
}
