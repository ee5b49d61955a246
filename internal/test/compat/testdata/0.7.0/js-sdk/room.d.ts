import type { Conversation, ConversationId } from "./api.js";
export declare const isRoom: (c: Conversation | undefined) => boolean;
export declare const crowdSize = 500;
export interface Visiting {
    leaving(id: ConversationId): void;
    close(): Promise<void>;
}
export declare const visits: WeakMap<object, Set<Visiting>>;
