import { useEffect } from "react";
import type { UserId } from "@parleychat/client";
import { useConversationId } from "../state/use-conversation-id.ts";
import { useProvided } from "../state/live.ts";

/** Returns the other users who are typing in a conversation. */
export function useTyping(conversation: string | null | undefined): readonly UserId[] {
  const { id } = useConversationId(conversation);
  const live = useProvided(`typing ${id}`);
  useEffect(() => (id ? live?.watch(id) : undefined), [live, id]);
  return live?.typing(id) ?? [];
}
