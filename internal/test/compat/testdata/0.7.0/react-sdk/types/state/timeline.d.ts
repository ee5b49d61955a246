import type { Client, ConversationId, Draft, Item, Message, TimelineRow } from "@parleychat/client";
export interface UseConversationOptions {
    readonly thread?: number | undefined;
    readonly collapseThreads?: boolean | undefined;
}
export declare class Timeline {
    readonly client: Client;
    readonly id: ConversationId;
    private readonly changed;
    readonly view: UseConversationOptions;
    items: readonly Item[];
    from: number;
    to: number;
    before: boolean;
    after: boolean;
    loaded: boolean;
    busy: "older" | "newer" | null;
    partial: boolean;
    hold: (() => boolean) | undefined;
    missed: number | undefined;
    private requested;
    private stops;
    private source;
    private latestLoad;
    private closed;
    private filtered;
    constructor(client: Client, id: ConversationId, changed: (pushed?: boolean) => void, view?: UseConversationOptions);
    close(): void;
    open(around?: number): Promise<void>;
    newest(): Promise<void>;
    trackMissed(visible: () => boolean, found: (seq: number | undefined) => void): void;
    seekMissed(): boolean;
    private hasAllUnread;
    older(): Promise<void>;
    newer(): Promise<void>;
    message(seq: number): Message | null | undefined;
    get rows(): readonly TimelineRow[];
    get drafts(): readonly Draft[];
    get unread(): {
        count: number;
        first: number | undefined;
    };
    get mentions(): number;
    unreadUpTo(seq: number): boolean;
    private shownThreads;
    markRead(seq: number): Promise<void>;
    private load;
    private update;
}
