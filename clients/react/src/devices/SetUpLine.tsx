import { useEffect, useRef, useState } from "react";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { RenewBackupDialog, SetUpDialog, UnfinishedDialog } from "../ui/on-demand.tsx";
import type { Task } from "../state/unfinished.ts";
import { useAccount } from "./use-account.ts";

const reminders = (): Record<Task["kind"], string> => ({
  receive: t("Finish linking this browser"),
  send: t("Finish linking your new device"),
  restore: t("Finish restoring your backup"),
  backup: t("Your recovery code isn’t confirmed"),
});

/** Offers, above the conversations, to renew the backup, to continue an interrupted transfer, or to set up a browser that is not linked. */
export function SetUpLine() {
  const live = useLive("list", "unfinished");
  const account = useAccount(live.client.conversations().some((c) => c.encrypted));
  const [open, setOpen] = useState<Task | "set up" | "renew" | null>(null);
  const line = useRef<HTMLDivElement>(null);
  const renew = !!account?.renewBackup;
  const unconfirmed: Task | undefined = account?.unconfirmedCode ? { kind: "backup" } : undefined;
  const task = renew ? undefined : (live.unfinished.task ?? unconfirmed);
  const close = () => setOpen(null);

  // An open dialog may be renewing the backup itself, and a dialog in a hidden list would block the page unseen.
  useEffect(() => {
    if (renew && line.current?.offsetParent && !document.querySelector("dialog[open]")) setOpen((now) => now ?? "renew");
  }, [renew]);

  return (
    <>
      {(renew || task || account?.state === "unlinked") && (
        <div className="set-up-line" ref={line}>
          <button aria-haspopup="dialog" onClick={() => setOpen(renew ? "renew" : (task ?? "set up"))}>
            <Icon name="key" />
            <span>
              {renew && t("Make a new recovery code")}
              {task && reminders()[task.kind]}
              {!renew && !task && (
                <>
                  {t("Set up this browser")}
                  <small>{t("Get your encrypted history")}</small>
                </>
              )}
            </span>
          </button>
          {task && task.kind !== unconfirmed?.kind && (
            <button className="icon-button" aria-label={t("Dismiss")} onClick={() => live.unfinished.end()}>
              <Icon name="close" />
            </button>
          )}
        </div>
      )}
      {open === "renew" && <RenewBackupDialog close={close} />}
      {open === "set up" && <SetUpDialog close={close} />}
      {open && typeof open === "object" && <UnfinishedDialog task={open} close={close} />}
    </>
  );
}
