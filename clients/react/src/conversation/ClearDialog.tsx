import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { Confirm } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { attempt, toast } from "../ui/Toasts.tsx";

/** ClearDialog deletes all messages of a conversation for this user. Those that arrive while it is open stay. */
export function ClearDialog({ conversation: c, close }: { conversation: Conversation; close: () => void }) {
  const { client } = useLive();
  const [to] = useState(c.last);
  async function clear() {
    await client.markRead(c.id, to); // only read messages can be deleted
    await client.deleteForMe(c.id, { from: 1, to });
    toast(t("Chat cleared"));
  }
  return (
    <Confirm
      title={t("Clear this chat?")}
      action={t("Clear chat")}
      close={close}
      act={() => void attempt(clear())}
      text={t("All its messages will be deleted from all your devices. Others will still see them. This can’t be undone.")}
    />
  );
}
