import { useState } from "react";
import { CodeForm } from "./CodeForm.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { DoneDialog } from "./DoneDialog.tsx";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { TransferStatus } from "./TransferStatus.tsx";
import { useTransfer } from "./use-transfer.ts";

/** Brings the history and the account key back from the backup. The recovery code is never stored. */
export function RestoreDialog({ close, done }: { close: () => void; done: () => void }) {
  const {
    client: { encryption },
    unfinished,
  } = useLive();
  const [outcome, setOutcome] = useState("");
  const transfer = useTransfer();
  const restore = (code: string) =>
    transfer.run(
      async (options) => {
        await encryption.restore(code, {
          ...options,
          onProgress(progress) {
            unfinished.start({ kind: "restore" }); // only now is the code known to be right
            options.onProgress?.(progress);
          },
        });
        unfinished.end();
        return encryption.account();
      },
      ({ canLink }) =>
        setOutcome(
          canLink
            ? t("This browser has your history, and your safety numbers stay the same.")
            : t(
                "This browser has your history. " +
                  "Your account key has changed since the backup, so link this browser or start over to verify it.",
              ),
        ),
    );

  if (outcome) return <DoneDialog title={t("Backup restored")} text={outcome} close={done} />;
  return (
    <Dialog title={t("Restore your backup")} close={close}>
      <p className="lead">
        {t("Enter the recovery code that you saved when you turned on the backup. Spaces and letter case don’t matter.")}
      </p>
      <CodeForm label={t("Recovery code")} action={t("Restore")} busy={transfer.busy} submit={restore}>
        <TransferStatus transfer={transfer} idle={t("Looking for your backup…")} />
      </CodeForm>
    </Dialog>
  );
}
