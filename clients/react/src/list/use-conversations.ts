import { useMemo } from "react";
import type { Conversation } from "@parleychat/client";
import { useProvided } from "../state/live.ts";

/** The result of `useConversations`. */
export interface ConversationsState {
  /** The pinned conversations, then the others by their newest message. */
  readonly conversations: readonly Conversation[];
  /** True while there are none and the server has not been reached. */
  readonly loading: boolean;
}

/** The options of `useConversations`. */
export interface UseConversationsOptions {
  readonly archived?: boolean;
  /** Keeps only the conversations for which it returns true. */
  readonly filter?: ((conversation: Conversation) => boolean) | undefined;
}

const none: readonly Conversation[] = [];

/** Returns the user's conversations, or with `archived` the archived ones. */
export function useConversations({ archived = false, filter }: UseConversationsOptions = {}): ConversationsState {
  const live = useProvided("list", "connection");
  const all = live?.list(archived) ?? none;
  const conversations = useMemo(() => (filter ? all.filter((c) => filter(c)) : all), [all, filter]);
  return { conversations, loading: all.length === 0 && live?.client.connection.status !== "online" };
}
