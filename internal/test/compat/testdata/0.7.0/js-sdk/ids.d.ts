import type { ConversationId } from "./api.js";
export declare const plainId: (id: string) => string;
export declare const isDirect: (id: ConversationId) => boolean;
export declare const uuidOf: (hex: string) => string;
export declare const normalizeId: (id: string) => string;
export declare const sameId: (a: string, b: string) => boolean;
export declare const toUuid: (id: string) => string;
export declare function messageIdOf(conversation: ConversationId, seq: number): string;
