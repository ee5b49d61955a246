import { useState } from "react";
import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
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
      <button className="button primary" data-first onClick={confirm}>
        {t("Mark as read")}
      </button>
    </>
  );
  return (
    <Dialog title={t("Mark {count} chat as read?|Mark {count} chats as read?", { count: unread.length })} close={close} footer={footer}>
      <p className="lead">{t("This includes threads and mentions, and can’t be undone.")}</p>
    </Dialog>
  );
}
