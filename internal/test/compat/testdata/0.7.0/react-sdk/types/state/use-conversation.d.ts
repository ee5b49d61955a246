import type { Conversation, ConversationId, Draft, Message } from "@parleychat/client";
import { Timeline, type UseConversationOptions } from "./timeline.ts";
export interface ConversationState {
    readonly conversation: Conversation | undefined;
    readonly messages: readonly Message[];
    readonly drafts: readonly Draft[];
    readonly loading: boolean;
    readonly hasOlder: boolean;
    readonly hasNewer: boolean;
    loadOlder(): Promise<void>;
    loadNewer(): Promise<void>;
    jumpTo(seq?: number): Promise<void>;
    markRead(): Promise<void>;
}
export declare function useConversation(conversation: string | null | undefined, options?: UseConversationOptions): ConversationState;
export declare function useTimeline(id: ConversationId, start: (timeline: Timeline) => unknown, { thread, collapseThreads }: UseConversationOptions): Timeline | null;
