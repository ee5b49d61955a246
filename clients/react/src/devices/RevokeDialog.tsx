import { useState } from "react";
import type { Account, Device } from "@parleychat/client";
import { deviceTitle } from "./DeviceRow.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { rich, t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { RecoveryCodeDialog } from "./RecoveryCodeDialog.tsx";
import { TransferStatus } from "./TransferStatus.tsx";
import { useTransfer } from "./use-transfer.ts";

/** Revokes another device, and shows the recovery code that replaces the one it knew. */
export function RevokeDialog({ device, account, close }: { device: Device; account: Account | null | undefined; close: () => void }) {
  const { client, unfinished } = useLive();
  const [code, setCode] = useState("");
  const transfer = useTransfer();
  const revoke = () =>
    transfer.run(
      async (options) => {
        // A lost device must be revocable even if encryption cannot start here, or the server has no device lists.
        const keys = await client.encryption.account().catch(() => undefined);
        if (!keys || keys.state === "none") return void (await client.revoke(device.id));
        const remind = keys.backup && !unfinished.task;
        if (remind) unfinished.start({ kind: "backup" });
        await client.encryption.requireCodeConfirmation();
        const replacement = await client.encryption.revokeDevice(device.id, options);
        if (replacement) unfinished.start({ kind: "backup" });
        else if (remind) unfinished.end();
        return replacement;
      },
      (replacement) => (replacement ? setCode(replacement) : close()),
    );

  if (code) return <RecoveryCodeDialog code={code} previous="uncertain" close={close} />;
  const leave = () => transfer.leave(close);
  return (
    <Dialog
      title={t("Log out this device?")}
      close={leave}
      footer={
        <>
          <button className="button plain" data-first onClick={leave}>
            {t("Cancel")}
          </button>
          <button className="button danger" disabled={transfer.busy} onClick={revoke}>
            {t("Log out")}
          </button>
        </>
      }
    >
      <p className="lead">
        {rich("{device} will be logged out immediately. You will need to log in again to use it.", {
          device: <bdi>{deviceTitle(device)}</bdi>,
        })}
      </p>
      {account?.state === "linked" && (
        <p className="lead">
          {account.backup
            ? t(
                "If it is linked, your account key is replaced, and your contacts are notified that your safety number changed. " +
                  "You will also get a new recovery code. To avoid that, log out on the device itself.",
              )
            : t(
                "If it is linked, your account key is replaced, and your contacts are notified that your safety number changed. " +
                  "To avoid that, log out on the device itself.",
              )}
        </p>
      )}
      {account?.state === "unlinked" && (
        <p className="lead">
          {t("Your backup is kept. Restore it or link this browser next: that replaces the account key, if the device had it.")}
        </p>
      )}
      <TransferStatus transfer={transfer} idle={t("Logging the device out…")} />
    </Dialog>
  );
}
