import type { Conversation } from "@parleychat/client";
import { totalUnread } from "../base/waiting.ts";
import { useFeatures } from "../state/features.ts";

/** Returns a row's unread count, and whether to mark that some of it is in threads. */
export function useUnread(c: Conversation): { count: number; threads: boolean } {
  return { count: totalUnread(c), threads: useFeatures()("threads") && !!c.unreadThreads };
}
