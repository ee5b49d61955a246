import { createContext, useCallback } from "react";
import { normalizeId, type ConversationId, type Message } from "@parleychat/client";
import { useProvided } from "./live.ts";

/** Returns a message's address in the app. */
export type MessageLink = (message: Message) => string;

/** Set if the app has addresses for messages. */
export const MessageLinkContext = createContext<MessageLink | undefined>(undefined);

/** Returns a function that scrolls the components to a message, now or when they next show its conversation. */
export function useShowMessage(): (conversation: ConversationId, seq: number) => void {
  const live = useProvided();
  return useCallback(
    (conversation, seq) => {
      if (!live) return;
      live.requestedMessage = { conversation: normalizeId(conversation), seq };
      live.changed(normalizeId(conversation));
    },
    [live],
  );
}
