import { useEffect, useState } from "react";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { RecoveryCodeDialog } from "./RecoveryCodeDialog.tsx";
import { TransferStatus } from "./TransferStatus.tsx";
import { useAccount } from "./use-account.ts";
import { useTransfer } from "./use-transfer.ts";

/**
 * Replaces a backup whose secret a revoked device had, and shows the new recovery code. That ends the old code,
 * so it waits for a click unless `atOnce` says that the user is there to save the new one.
 */
export function RenewBackupDialog({ atOnce, close }: { atOnce?: boolean; close: () => void }) {
  const { client, unfinished } = useLive();
  const account = useAccount();
  const transfer = useTransfer();
  const [started, setStarted] = useState(!!atOnce);
  const [code, setCode] = useState("");
  function renew() {
    setStarted(true);
    transfer.run(async (options) => {
      unfinished.start({ kind: "backup" });
      await client.encryption.requireCodeConfirmation();
      return client.encryption.enableBackup(options);
    }, setCode);
  }
  useEffect(() => {
    if (atOnce) renew();
  }, []);
  const renewedElsewhere = !started && !!account && !account.renewBackup; // in another tab
  useEffect(() => {
    if (renewedElsewhere) close();
  }, [renewedElsewhere]);

  const why = t("A device that was logged out had access to your backup, so you need a new recovery code.");
  if (code) return <RecoveryCodeDialog code={code} previous="uncertain" why={why} close={close} />;
  const leave = () => transfer.leave(close);
  return (
    <Dialog
      title={t("Make a new recovery code")}
      close={leave}
      footer={
        <>
          <button className="button plain" data-first onClick={leave}>
            {t("Later")}
          </button>
          <button className="button primary" disabled={transfer.busy} onClick={renew}>
            {transfer.error ? t("Try again") : t("Make a new code")}
          </button>
        </>
      }
    >
      <p className="lead">{why}</p>
      <TransferStatus transfer={transfer} idle={t("Updating your backup…")} />
    </Dialog>
  );
}
