import { useState } from "react";
import type { ConversationId } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { usePinnedMessages } from "./use-pinned-messages.ts";

/** The bar shows one pin at a time. It starts at the newest, also after a new pin, and `advance` goes to the next. */
export function usePinBar(id: ConversationId) {
  const messages = usePinnedMessages(id);
  const newest = messages[0]?.seq;
  const [position, setPosition] = useState({ newest, index: 0 });
  const index = position.newest === newest && position.index < messages.length ? position.index : 0;
  return {
    messages,
    current: messages[index],
    title:
      messages.length > 1 ? t("Pinned message {number} of {total}", { number: index + 1, total: messages.length }) : t("Pinned message"),
    advance: () => setPosition({ newest, index: index + 1 }),
  };
}
