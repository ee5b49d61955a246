import type { Conversation, ConversationId, Draft, Message, Tick, UnreadThread } from "@parleychat/client";
export interface ThreadTarget {
    readonly conversation: ConversationId;
    readonly root: number;
    readonly seq?: number | undefined;
}
export declare const inputKey: (id: ConversationId, thread: number | undefined) => string;
export declare const threadOf: (m: Message) => ThreadTarget;
export declare const unreadIn: (c: Conversation | undefined, root: number) => UnreadThread | undefined;
export declare const quotedBy: (m: Message | Draft, shownThread: number | undefined) => number | undefined;
export declare function tickOf(c: Conversation, m: Message): Tick;
