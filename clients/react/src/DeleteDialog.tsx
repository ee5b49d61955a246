import type { Conversation, Message } from "@parleychat/client";
import { Dialog } from "./Dialog.tsx";
import { t } from "./i18n.ts";
import type { Live } from "./live.ts";
import { may } from "./may.ts";
import { attempt } from "./Toasts.tsx";

interface Props {
  message: Message;
  conversation: Conversation;
  live: Live;
  close: () => void;
}

/** DeleteDialog deletes a message: for everyone, where that is the user's to do, or for
 * himself. */
export function DeleteDialog({ message: m, conversation: c, live, close }: Props) {
  const all = may.deleteForEveryone(c, m);
  const go = (work: () => Promise<unknown>) => { close(); void attempt(work()); };
  return (
    <Dialog title={t("Delete message?")} close={close} footer={
      <>
        <button className="button plain" data-first onClick={close}>{t("Cancel")}</button>
        <button className="button danger" onClick={() => go(() => live.client.deleteForMe(c.id, [m.seq]))}>{t("Delete for me")}</button>
        {all && <button className="button danger" onClick={() => go(() => live.client.deleteForEveryone(c.id, [m.seq]))}>{t("Delete for everyone")}</button>}
      </>
    }>
      <p className="lead">{all ? t("You can delete this message for everyone, or only from your own devices.") : t("This message will be deleted from all your devices. Others will still see it.")}</p>
    </Dialog>
  );
}
