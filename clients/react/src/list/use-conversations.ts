import type { Conversation } from "@parleychat/client";
import { useProvided } from "../state/live.ts";

/** The result of `useConversations`. */
export interface ConversationsState {
  /** The pinned conversations, then the others by their newest message. */
  readonly conversations: readonly Conversation[];
  /** True while there are none and the server has not been reached. */
  readonly loading: boolean;
}

const none: readonly Conversation[] = [];

/** Returns the user's conversations, or with `archived` the archived ones. */
export function useConversations({ archived = false }: { readonly archived?: boolean } = {}): ConversationsState {
  const live = useProvided("list", "connection");
  const conversations = live?.list(archived) ?? none;
  return { conversations, loading: conversations.length === 0 && live?.client.connection.status !== "online" };
}
