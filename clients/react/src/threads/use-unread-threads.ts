import { useMemo } from "react";
import type { Conversation, UnreadThread } from "@parleychat/client";
import { useProvided } from "../state/live.ts";

/** An element of the result of `useUnreadThreads`. */
export interface ListedThread extends UnreadThread {
  readonly conversation: Conversation;
}

/** Returns the followed threads that have unread replies, in the order of their conversations, and in each by the newest reply. */
export function useUnreadThreads(): readonly ListedThread[] {
  const conversations = useProvided("list")?.client.conversations();
  return useMemo(() => conversations?.filter((c) => c.unreadThreads && !c.left).flatMap(listed) ?? [], [conversations]);
}

const listed = (conversation: Conversation): ListedThread[] =>
  conversation.unreadThreads!.map((entry) => ({ ...entry, conversation })).sort((a, b) => b.last - a.last);
