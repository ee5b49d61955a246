import type { Conversation } from "@parleychat/client";
export interface ConversationsState {
    readonly conversations: readonly Conversation[];
    readonly loading: boolean;
}
export declare function useConversations({ archived }?: {
    readonly archived?: boolean;
}): ConversationsState;
