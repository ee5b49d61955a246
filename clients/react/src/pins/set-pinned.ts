import type { Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";

/** Pins or unpins a message, and tells the user if that fails. */
export function setPinned(live: Live, { conversation, seq }: Message, pinned: boolean): void {
  const seesPins = !!live.client.conversation(conversation)?.pinnedMessages;
  void attempt(live.client.pinMessage(conversation, seq, pinned), {
    too_large: seesPins
      ? t("This chat has too many pinned messages. Unpin one first.")
      : t("This chat has too many pinned messages, which you can’t see. Ask an admin to pin this one."),
  });
}
