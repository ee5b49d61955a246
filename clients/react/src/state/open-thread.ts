import { createContext, useCallback, useContext, useEffect } from "react";
import { normalizeId, type ConversationId } from "@parleychat/client";
import type { ThreadTarget } from "../base/thread.ts";
import { useProvided } from "./live.ts";

/** Set inside a thread's panel, so that an input there, the app's own too, writes to the thread. */
export const ThreadContext = createContext<ThreadTarget | null>(null);

/** Returns the root of the enclosing panel's thread, if that is in this conversation. */
export function useThreadRoot(id: ConversationId): number | undefined {
  const thread = useContext(ThreadContext);
  return thread?.conversation === id ? thread.root : undefined;
}

/** Returns a function that opens a thread in `Chat` or `ConversationView`, now or when they next show its conversation. */
export function useOpenThread(): (conversation: ConversationId, root: number) => void {
  const live = useProvided();
  return useCallback((conversation, root) => live?.requestThread({ conversation: normalizeId(conversation), root }), [live]);
}

/** Opens the thread that `Live.requestThread` has asked for, once its conversation is shown. */
export function useRequestedThread(id: ConversationId | null, open: (thread: ThreadTarget) => void): void {
  const live = useProvided("thread");
  const requested = live?.requestedThread;
  useEffect(() => {
    if (!live || requested?.conversation !== id) return;
    live.requestedThread = undefined;
    open(requested);
  }, [live, requested, id]);
}
