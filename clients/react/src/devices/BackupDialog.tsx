import { useState } from "react";
import type { Account } from "@parleychat/client";
import { Confirm, Dialog } from "../ui/Dialog.tsx";
import { exactTime } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { RecoveryCodeDialog } from "./RecoveryCodeDialog.tsx";
import { RestoreDialog } from "./RestoreDialog.tsx";
import { SetUpDialog } from "./SetUpDialog.tsx";
import { TransferStatus } from "./TransferStatus.tsx";
import { useAccount } from "./use-account.ts";
import { useTransfer } from "./use-transfer.ts";

/** Turns the encrypted backup on and off, updates it, and leads to restoring it. */
export function BackupDialog({ close }: { close: () => void }) {
  const {
    client: { encryption },
    unfinished,
  } = useLive();
  const account = useAccount();
  const transfer = useTransfer();
  const [step, setStep] = useState<"replace" | "disable" | "restore" | "set up" | null>(null);
  const [recovery, setRecovery] = useState<{ code: string; previous: "none" | "ended" | "uncertain" } | null>(null);
  const back = () => setStep(null);
  const enable = () =>
    transfer.run(
      async (options) => {
        unfinished.start({ kind: "backup" });
        await encryption.requireCodeConfirmation();
        return encryption.enableBackup(options);
      },
      (code) => setRecovery({ code, previous: account?.renewBackup ? "uncertain" : account?.backup ? "ended" : "none" }),
    );
  const disable = () =>
    transfer.run(
      () => encryption.disableBackup(),
      () => {
        if (unfinished.task?.kind === "backup") unfinished.end();
      },
    );
  const { busy, failure } = transfer;
  const obstructed = failure?.reason === "unfinished_import" || failure?.code === "over_quota"; // by a backup that may be unwanted

  return (
    <Dialog title={t("Encrypted backup")} close={() => transfer.leave(close)} flush>
      {account === undefined ? (
        <div className="padded">
          <span className="spinner" />
        </div>
      ) : (
        <p className="lead padded" role="status">
          {stateOf(account)}
        </p>
      )}
      {account?.backup && (
        <button className="option" disabled={busy} onClick={() => transfer.run((options) => encryption.backUp(options))}>
          <Icon name="archive" />
          <span>
            {t("Back up now")}
            {account.backedUpAt && <small>{t("Last backup: {time}", { time: exactTime(account.backedUpAt.getTime()) })}</small>}
          </span>
        </button>
      )}
      {account?.canLink &&
        (account.backup ? (
          <button className="option" disabled={busy} onClick={() => setStep("replace")}>
            <Icon name="key" />
            <span>{t("Make a new recovery code")}</span>
          </button>
        ) : (
          <button className="option accent" disabled={busy} onClick={enable}>
            <Icon name="archive" />
            <span>
              {t("Turn on backup")}
              <small>{t("Keeps any backup that you made on another device")}</small>
            </span>
          </button>
        ))}
      {account && account.state !== "none" && (
        <>
          {!account.canLink && (
            <button className="option accent" disabled={busy} onClick={() => setStep("set up")}>
              <Icon name="link" />
              <span>{t("Set up this browser")}</span>
            </button>
          )}
          <button className="option" disabled={busy} onClick={() => setStep("restore")}>
            <Icon name="download" />
            <span>{t("Restore your backup")}</span>
          </button>
        </>
      )}
      {(account?.backup || obstructed) && (
        <button className="option danger" disabled={busy} onClick={() => setStep("disable")}>
          <Icon name="trash" />
          <span>{account?.backup ? t("Turn off backup") : t("Delete earlier backups")}</span>
        </button>
      )}
      <div className="padded">
        <TransferStatus transfer={transfer} idle={t("Updating your backup…")} />
      </div>
      {step === "replace" && (
        <Confirm
          title={t("Make a new recovery code?")}
          action={t("Make a new code")}
          close={back}
          act={enable}
          text={t("A new backup of the messages in this browser replaces the current one, and your current code stops working.")}
        />
      )}
      {step === "disable" && (
        <Confirm
          title={t("Turn off backup?")}
          action={t("Turn off")}
          close={back}
          act={disable}
          text={t(
            "The backup is deleted from the server. If you then lose or log out of all your devices, your encrypted messages are lost.",
          )}
        />
      )}
      {step === "restore" && <RestoreDialog close={back} done={back} />}
      {step === "set up" && <SetUpDialog close={back} />}
      {recovery && <RecoveryCodeDialog {...recovery} close={() => setRecovery(null)} />}
    </Dialog>
  );
}

function stateOf(account: Account | null): string {
  if (!account) return t("Encryption couldn’t start. Check your connection and reload the page.");
  if (account.state === "none") return t("Backups need a connection to a server that supports them.");
  if (account.renewBackup) return t("A device that was logged out had access to your backup, so you need a new recovery code.");
  if (account.unconfirmedCode) return t("Your recovery code isn’t confirmed. Make a new one, or you may be unable to open your backup.");
  if (account.backupStopped) return t("Another device has turned off or replaced the backup, so this browser no longer adds to it.");
  if (account.backup)
    return t("Backup is on. New encrypted messages are added about once an hour while Parley is open, and when you log out.");
  return t(
    "Backup is off in this browser. A backup brings your encrypted messages back if you lose all your devices. " +
      "It is stored on the server, and only your recovery code can open it.",
  );
}
