import type { ConversationId } from "@parleychat/client";
import type { ThreadTarget } from "../base/thread.ts";
import { useFeatures } from "../state/features.ts";
import { useRequestedThread } from "../state/open-thread.ts";

/** What is open beside a conversation. */
export interface SidePane {
  details: boolean;
  setDetails: (on: boolean) => void;
  thread: ThreadTarget | null;
  setThread: (thread: ThreadTarget | null) => void;
}

/** Shows the details or a thread, but never both. `id` is null for a view that has no thread panel. */
export function useSidePane(id: ConversationId | null, state: SidePane) {
  const enabled = useFeatures()("threads") && id !== null;
  const thread = enabled && state.thread?.conversation === id ? state.thread : null;
  function open(target: ThreadTarget): void {
    state.setDetails(false);
    state.setThread(target);
  }
  useRequestedThread(enabled ? id : null, open);
  return {
    thread,
    threads: enabled ? { current: thread, open } : undefined,
    closeThread: () => state.setThread(null),
    details: state.details,
    setDetails(on: boolean): void {
      if (on) state.setThread(null);
      state.setDetails(on);
    },
  };
}
