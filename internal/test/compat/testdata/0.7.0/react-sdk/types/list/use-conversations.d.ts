import type { Conversation } from "@parleychat/client";
export interface ConversationsState {
    readonly conversations: readonly Conversation[];
    readonly loading: boolean;
}
export interface UseConversationsOptions {
    readonly archived?: boolean;
    readonly filter?: ((conversation: Conversation) => boolean) | undefined;
}
export declare function useConversations({ archived, filter }?: UseConversationsOptions): ConversationsState;
