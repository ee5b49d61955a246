import type { ConversationId, Kind, Message, Range, UserId } from "./api.js";
export interface SearchOptions {
    readonly conversation?: ConversationId | undefined;
    readonly sender?: UserId | undefined;
    readonly kind?: Kind | undefined;
    readonly since?: Date | undefined;
    readonly until?: Date | undefined;
    readonly limit?: number | undefined;
    readonly deviceOnly?: boolean | undefined;
    readonly archive?: boolean | undefined;
    readonly cursor?: SearchCursor | undefined;
    readonly signal?: AbortSignal | undefined;
    readonly kinds?: readonly Kind[] | undefined;
    readonly eager?: boolean | undefined;
}
declare const opaque: unique symbol;
export interface SearchCursor {
    readonly [opaque]: true;
}
export type MatchRange = readonly [
    start: number,
    end: number
];
export interface SearchHit {
    readonly conversation: ConversationId;
    readonly message: Message;
    readonly text: string;
    readonly ranges: readonly MatchRange[];
}
export interface SearchSkipped {
    readonly offline: boolean;
    readonly unavailable: boolean;
    readonly archive: boolean;
    readonly encrypted: readonly {
        readonly conversation: ConversationId;
        readonly ranges: readonly Range[];
    }[];
}
export interface SearchResult {
    readonly hits: readonly SearchHit[];
    readonly cursor?: SearchCursor;
    readonly skipped: SearchSkipped;
}
export {};
