import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { formatNumber, t } from "../base/i18n.ts";
import { isUnread } from "../base/waiting.ts";
import { useLive } from "../state/live.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { attempt } from "../ui/Toasts.tsx";
import { markAllRead } from "./bulk-actions.ts";

/** MarkAllDialog asks first, because the senders see the result and it cannot be undone. It reads what was unread when it opened. */
export function MarkAllDialog({ conversations, close }: { conversations: readonly Conversation[]; close: () => void }) {
  const { client } = useLive();
  const [unread] = useState(() => conversations.filter(isUnread));
  const confirm = () => {
    close();
    void attempt(markAllRead(client, unread));
  };
  const footer = (
    <>
      <button className="button plain" onClick={close}>
        {t("Cancel")}
      </button>
      <button className="button primary" data-first disabled={unread.length === 0} onClick={confirm}>
        {t("Mark as read")}
      </button>
    </>
  );
  return (
    <Dialog title={t("Mark all as read")} close={close} footer={footer}>
      <p>{unread.length > 0 ? t("Unread chats in this list: {number}", { number: formatNumber(unread.length) }) : t("No unread chats")}</p>
    </Dialog>
  );
}
