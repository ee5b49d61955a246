import type { Conversation, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { may } from "../base/may.ts";
import type { Live } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";
import type { ListedThread } from "./use-unread-threads.ts";

/** Returns the button that follows or unfollows a thread, if the user can. */
export function followAction(live: Live, c: Conversation, root: Message | null | undefined) {
  if (!root?.replies || !may.followThread(c)) return undefined;
  const { following } = root.replies;
  return {
    following,
    label: following ? t("Unfollow") : t("Follow"),
    toggle: () => void attempt(live.client.followThread(c.id, root.seq, !following)),
  };
}

export function markThreadsRead(live: Live, threads: readonly ListedThread[]): void {
  void attempt(Promise.all(threads.map(({ conversation, root, last }) => live.client.markThreadRead(conversation.id, root, last))));
}
