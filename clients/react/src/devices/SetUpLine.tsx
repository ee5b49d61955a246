import { useState } from "react";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { SetUpDialog, UnfinishedDialog } from "../ui/on-demand.tsx";
import type { Task } from "../state/unfinished.ts";
import { useAccount } from "./use-account.ts";

const reminders = (): Record<Task["kind"], string> => ({
  receive: t("Finish linking this browser"),
  send: t("Finish linking your new device"),
  restore: t("Finish restoring your backup"),
  backup: t("Your recovery code isn’t confirmed"),
});

/** Offers, above the conversations, to continue an interrupted transfer or to set up a browser that is not linked. */
export function SetUpLine() {
  const live = useLive("list", "unfinished");
  const account = useAccount(live.client.conversations().some((c) => c.encrypted));
  const [open, setOpen] = useState<Task | "set up" | null>(null);
  const { task } = live.unfinished;
  const close = () => setOpen(null);
  return (
    <>
      {(task || account?.state === "unlinked") && (
        <div className="set-up-line">
          <button aria-haspopup="dialog" onClick={() => setOpen(task ?? "set up")}>
            <Icon name="key" />
            <span>
              {task ? (
                reminders()[task.kind]
              ) : (
                <>
                  {t("Set up this browser")}
                  <small>{t("Get your encrypted history")}</small>
                </>
              )}
            </span>
          </button>
          {task && (
            <button className="icon-button" aria-label={t("Dismiss")} onClick={() => live.unfinished.end()}>
              <Icon name="close" />
            </button>
          )}
        </div>
      )}
      {open === "set up" ? <SetUpDialog close={close} /> : open && <UnfinishedDialog task={open} close={close} />}
    </>
  );
}
