import type { Conversation, ConversationKind } from "@parleychat/client";

/** What the texts call a conversation. */
export type Noun = ConversationKind | "chat";

/** A group that the backend owns is the chat of an order or a ticket, which its members do not think of as a group. */
export const nounOf = (c: Conversation): Noun => (c.kind === "group" && c.backendOwned ? "chat" : c.kind);
