import type { Conversation, UnreadThread } from "@parleychat/client";
export interface ListedThread extends UnreadThread {
    readonly conversation: Conversation;
}
export declare function useUnreadThreads(): readonly ListedThread[];
