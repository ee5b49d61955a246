import { BackupDialog } from "./BackupDialog.tsx";
import { LinkCodeDialog } from "./LinkCodeDialog.tsx";
import { LinkDialog } from "./LinkDialog.tsx";
import { RestoreDialog } from "./RestoreDialog.tsx";
import type { Task } from "../state/unfinished.ts";

/** Opens the dialog that continues an interrupted task. */
export function UnfinishedDialog({ task, close }: { task: Task; close: () => void }) {
  switch (task.kind) {
    case "receive":
      return <LinkCodeDialog close={close} done={close} />;
    case "send":
      return <LinkDialog interrupted={task.code} close={close} />;
    case "restore":
      return <RestoreDialog close={close} done={close} />;
    case "backup":
      return <BackupDialog close={close} />;
  }
}
