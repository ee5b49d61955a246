import { type ConversationId, type Message } from "@parleychat/client";
export type MessageLink = (message: Message) => string;
export declare const MessageLinkContext: import("react").Context<MessageLink | undefined>;
export declare function useShowMessage(): (conversation: ConversationId, seq: number) => void;
