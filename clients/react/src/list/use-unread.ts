import type { Conversation } from "@parleychat/client";
import { unreadReplies } from "../base/thread.ts";
import { useFeatures } from "../state/features.ts";

/** Returns a row's unread count, and whether to mark its unread threads. With threads off, their replies count as messages. */
export function useUnread(c: Conversation): { count: number; threads: boolean } {
  const replies = unreadReplies(c);
  return useFeatures()("threads") ? { count: c.unread, threads: replies > 0 } : { count: c.unread + replies, threads: false };
}
