import { useState } from "preact/hooks";
import { Dialog } from "@parleychat/react/src/ui/Dialog.tsx";
import { formatList, rich, t } from "@parleychat/react/src/base/i18n.ts";
import { useLive, type Live } from "./live.ts";
import { BackupDialog } from "@parleychat/react/src/ui/on-demand.tsx";
import { TransferStatus } from "@parleychat/react/src/devices/TransferStatus.tsx";
import { useAccount } from "@parleychat/react/src/devices/use-account.ts";
import { useTransfer } from "@parleychat/react/src/devices/use-transfer.ts";

/** LogoutDialog asks before this browser forgets what it keeps. */
export function LogoutDialog({ close, logOut }: { close: () => void; logOut: (force: boolean) => Promise<void> }) {
  const live = useLive("outbox", "connection", "people");
  const account = useAccount();
  const transfer = useTransfer();
  const [backingUp, setBackingUp] = useState(false);
  const encrypted = live.client.conversations().some((c) => c.encrypted);
  const offline = live.client.connection.status !== "online";
  const unsent = unsentOf(live);
  const force = offline || !!transfer.error;
  const leave = (forced: boolean) => transfer.run(() => logOut(forced));
  return (
    <Dialog title={t("Log out?")} close={close} footer={
      <>
        <button class="button plain" data-first onClick={close}>{t("Cancel")}</button>
        {transfer.error && !offline && <button class="button plain" onClick={() => leave(false)}>{t("Try again")}</button>}
        <button class="button danger" disabled={transfer.busy} onClick={() => leave(force)}>{force ? t("Log out anyway") : t("Log out")}</button>
      </>
    }>
      <p class="lead">{t("Your conversations will be removed from this browser.")}{!encrypted && ` ${t("They will be available when you log in again.")}`}</p>
      {unsent && (
        <p class="lead">{force
          ? rich("{messages} will be lost if you log out now.", unsent)
          : rich("{messages} will be sent first, if possible.", unsent)}</p>
      )}
      {encrypted && (account?.backup
        ? (
          <p class="lead">
            {force ? t("Encrypted messages since your last backup may be lost.") : t("Your encrypted messages will be backed up first.")}
            {" "}{t("To read them again, you will need your recovery code or a linked device.")}
          </p>
        )
        : (
          <p class="lead">
            <b>{t("This browser has no backup.")}</b> {t("Your encrypted messages will be permanently lost on this device. Unless another device has them, this is the last copy, and logging in again won’t bring them back.")}
          </p>
        ))}
      {encrypted && account?.canLink && (!account.backup || account.unconfirmedCode) && !offline && (
        <button class="button primary" disabled={transfer.busy} onClick={() => setBackingUp(true)}>{t("Back up first")}</button>
      )}
      {offline && <p class="lead">{t("There is no connection, so this browser will stay in your list of devices.")}</p>}
      <TransferStatus transfer={transfer} idle={t("Logging out…")} />
      {backingUp && <BackupDialog close={() => setBackingUp(false)} />}
    </Dialog>
  );
}

/** Says how many messages are unsent and where, if any are. */
function unsentOf(live: Live) {
  const places = live.client.conversations()
    .map((c) => ({ c, count: live.client.drafts(c.id).filter((d) => d.status !== "sent").length }))
    .filter(({ count }) => count > 0);
  const count = places.reduce((sum, place) => sum + place.count, 0);
  if (count === 0) return undefined;
  const text = places.length > 3
    ? t("{count} unsent message in {places} conversations|{count} unsent messages in {places} conversations", { count, places: places.length })
    : t("{count} unsent message to {names}|{count} unsent messages to {names}", { count, names: formatList(places.map(({ c }) => live.face(c).name)) });
  return { count, messages: <b>{text}</b> };
}
