import type { Live } from "../state/live.ts";
import { attempt } from "../ui/Toasts.tsx";
import type { ListedThread } from "./use-unread-threads.ts";

export function markThreadsRead(live: Live, threads: readonly ListedThread[]): void {
  void attempt(Promise.all(threads.map(({ conversation, root, last }) => live.client.markThreadRead(conversation.id, root, last))));
}
