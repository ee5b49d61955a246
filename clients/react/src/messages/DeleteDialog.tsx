import type { Conversation, Message } from "@parleychat/client";
import { Dialog } from "../ui/Dialog.tsx";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { may } from "../base/may.ts";
import { attempt } from "../ui/Toasts.tsx";

interface Props {
  messages: readonly Message[];
  conversation: Conversation;
  live: Live;
  close: () => void;
  done?: () => void; // the user has confirmed
}

/** DeleteDialog deletes messages: for everyone, where that is the user's to do, or for
 * himself. */
export function DeleteDialog({ messages, conversation: c, live, close, done }: Props) {
  const all = messages.every((m) => may.deleteForEveryone(c, m, live.lastOnline));
  const seqs = messages.map((m) => m.seq);
  const count = seqs.length;
  const go = (work: () => Promise<unknown>) => {
    close();
    done?.();
    void attempt(work());
  };
  return (
    <Dialog
      title={count === 1 ? t("Delete message?") : t("Delete {count} message?|Delete {count} messages?", { count })}
      close={close}
      footer={
        <>
          <button className="button plain" data-first onClick={close}>
            {t("Cancel")}
          </button>
          {may.deleteForMe(c) && (
            <button className="button danger" onClick={() => go(() => live.client.deleteForMe(c.id, seqs))}>
              {t("Delete for me")}
            </button>
          )}
          {all && (
            <button className="button danger" onClick={() => go(() => live.client.deleteForEveryone(c.id, seqs))}>
              {t("Delete for everyone")}
            </button>
          )}
        </>
      }
    >
      {!may.deleteForMe(c) && !all && <p className="lead">{t("You don’t have permission to do that.")}</p>}
      <p className="lead" hidden={!may.deleteForMe(c)}>
        {count === 1
          ? all
            ? t("You can delete this message for everyone, or only from your own devices.")
            : t("This message will be deleted from all your devices. Others will still see it.")
          : all
            ? t("You can delete these messages for everyone, or only from your own devices.")
            : t("These messages will be deleted from all your devices. Others will still see them.")}
      </p>
    </Dialog>
  );
}
