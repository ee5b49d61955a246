import { useCallback, useEffect, useState } from "react";
import type { Device, Failure } from "@parleychat/client";
import { DeviceRow } from "./DeviceRow.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { LinkDialog } from "./LinkDialog.tsx";
import { useLive } from "../state/live.ts";
import { RevokeDialog } from "./RevokeDialog.tsx";
import { SetUpDialog } from "./SetUpDialog.tsx";
import { explain } from "../ui/Toasts.tsx";
import { useAccount } from "./use-account.ts";
import { useUnlinkedDevices } from "../state/use-encryption.ts";

/** DevicesDialog lists where the user is logged in, and ends a login. */
export function DevicesDialog({ close }: { close: () => void }) {
  const live = useLive();
  const [devices, setDevices] = useState<readonly Device[] | null>(null);
  const [error, setError] = useState("");
  const [revoking, setRevoking] = useState<Device | null>(null);
  const [linking, setLinking] = useState<"this" | "other" | null>(null);
  const account = useAccount();
  const unlinked = useUnlinkedDevices();

  const read = useCallback(() => live.client.devices().then(setDevices, (e: Failure) => setError(explain(e))), [live]);
  useEffect(() => {
    void read();
  }, [read]);

  const others = devices?.filter((d) => !d.current) ?? [];
  return (
    <Dialog title={t("Your devices")} close={close} flush>
      {error && (
        <p className="error-text padded" role="alert">
          {error}
        </p>
      )}
      {!devices && !error && (
        <div className="padded">
          <span className="spinner" />
        </div>
      )}
      <ul>
        {devices
          ?.filter((d) => d.current)
          .map((d) => (
            <DeviceRow key={d.id} device={d} unlinked={account?.state === "unlinked"} />
          ))}
        {others.map((d) => (
          <DeviceRow key={d.id} device={d} unlinked={unlinked.includes(d.id)} revoke={() => setRevoking(d)} />
        ))}
      </ul>
      {devices && others.length === 0 && <p className="lead padded">{t("You are not logged in on any other devices.")}</p>}
      {account?.canLink && (
        <button className="option accent" onClick={() => setLinking("other")}>
          <Icon name="link" />
          <span>
            {t("Link a device")}
            <small>{t("Give it your encrypted history")}</small>
          </span>
        </button>
      )}
      {account && account.state !== "none" && !account.canLink && (
        <button className="option accent" onClick={() => setLinking("this")}>
          <Icon name="link" />
          <span>
            {t("Set up this browser")}
            <small>{t("It doesn’t have your account key")}</small>
          </span>
        </button>
      )}
      {linking === "other" && (
        <LinkDialog
          close={() => {
            setLinking(null);
            void read();
          }}
        />
      )}
      {linking === "this" && <SetUpDialog close={() => setLinking(null)} />}
      {revoking && (
        <RevokeDialog
          device={revoking}
          account={account}
          close={() => {
            setRevoking(null);
            void read();
          }}
        />
      )}
    </Dialog>
  );
}
