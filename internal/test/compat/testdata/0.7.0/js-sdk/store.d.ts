import type { Controls } from "./api.js";
export type ControlsRecord = Omit<Controls, "joinedBefore"> & {
    readonly joinedBefore?: number;
};
export type Span = readonly [
    from: number,
    to: number
];
export interface ExtrasRecord {
    readonly replyTo?: number;
    readonly forwarded?: boolean;
    readonly streaming?: boolean;
    readonly mentions?: readonly string[];
    readonly media?: readonly string[];
    metadata?: string | undefined;
    card?: string | undefined;
    readonly mentionsEveryone?: boolean;
    readonly markdown?: boolean;
    readonly thread?: number;
    readonly threadOnly?: boolean;
}
export interface PolicyRecord {
    readonly adminsSend: boolean;
    readonly membersAdd: boolean;
    readonly membersEdit: boolean;
    readonly openHistory: boolean;
}
export interface ReactionRecord {
    readonly emoji: string;
    readonly count: number;
    readonly mine: boolean;
    readonly users: readonly string[];
}
export interface AnnotationRecord {
    readonly value: string;
    readonly mine: string;
    readonly count: number;
    readonly tallies: readonly {
        readonly count: number;
        readonly users: readonly string[];
    }[];
    readonly incomplete: boolean;
}
export type Annotations = {
    readonly [type: number]: AnnotationRecord;
};
export interface SummaryRecord {
    readonly replies: number;
    readonly last: number;
    readonly lastAt: number;
    readonly authors: readonly string[];
    readonly following: boolean;
}
export interface ReplyRecord {
    readonly seq: number;
    readonly from: string;
    readonly at: number;
    readonly user: string;
    readonly follows: boolean;
    readonly direct: boolean;
}
export interface MessageRecord extends ExtrasRecord {
    readonly fromStaff?: boolean;
    readonly conversation: string;
    readonly seq: number;
    readonly from: string;
    readonly at: number;
    readonly kind: number;
    readonly text?: string;
    readonly data?: Uint8Array;
    readonly unreadable?: "history" | "invalid";
    readonly waiting?: true;
    readonly event?: {
        readonly type: number;
        readonly users: readonly string[];
        readonly role: number;
        readonly title: string;
        readonly policy?: PolicyRecord | undefined;
        readonly timer?: number;
        readonly byOperator?: boolean;
        readonly seq?: number;
    };
    readonly stream: bigint;
    readonly number: number;
    readonly imported?: number;
    readonly notice?: boolean;
    readonly silent?: boolean;
    readonly amended: number;
    readonly editedAt?: number;
    readonly deleted?: boolean;
    readonly moderated?: boolean;
    readonly reactions?: readonly ReactionRecord[];
    readonly failed?: boolean;
    readonly annotations?: Annotations | undefined;
    readonly summary?: SummaryRecord | undefined;
    readonly uncounted?: boolean;
}
export interface AmendmentRecord {
    readonly conversation: string;
    readonly seq: number;
    readonly version: number;
    readonly editedAt: number;
    readonly deleted: boolean;
    readonly moderated?: boolean;
    readonly body?: {
        readonly text: string;
        readonly data: Uint8Array;
        readonly card?: string;
        readonly failed?: boolean;
    } | undefined;
    readonly reactions: readonly ReactionRecord[];
    readonly news?: {
        readonly mine: string | undefined;
    } | undefined;
    readonly annotations?: Annotations | undefined;
    readonly own?: number;
    readonly summary?: SummaryRecord;
    readonly reply?: ReplyRecord;
    readonly totals?: boolean;
}
export interface MemberRecord {
    user: string;
    name: string;
    picture: string;
    role: number;
    delivered: number;
    read: number;
    service?: boolean;
    silencedUntil?: number;
}
export interface ConversationRecord {
    viewedAt?: number;
    readonly id: string;
    kind: number;
    title: string;
    picture: string;
    policy: PolicyRecord | undefined;
    timer?: number;
    hadTimer?: boolean;
    lapsed?: Span | undefined;
    metadata?: string;
    externalId?: string;
    encryptedSince?: number;
    groupEntries?: number;
    screened?: number;
    unscreened?: number | undefined;
    backendOwned?: boolean;
    removed?: boolean | undefined;
    visiting?: boolean | undefined;
    controls?: ControlsRecord | undefined;
    pinnedMessages?: readonly number[];
    call?: number;
    spareCards?: readonly number[];
    threads?: readonly {
        readonly root: number;
        readonly first: number;
        readonly last: number;
        readonly unread: number;
        readonly mentions?: number;
    }[];
    threadMarks?: readonly {
        readonly thread: number;
        readonly read: number;
    }[];
    timelineOnly?: boolean;
    threaded?: boolean;
    replyRuns?: readonly {
        readonly from: number;
        readonly to: number;
        readonly roots: readonly number[];
    }[];
    reaction?: {
        readonly seq: number;
        readonly user: string;
        readonly emoji: string;
        readonly last: number;
    };
    may?: number;
    silence?: {
        readonly until: number;
        readonly mayAfter: number;
    } | undefined;
    slow?: {
        readonly seq: number;
        readonly until: number;
    } | undefined;
    preferred?: {
        readonly muteUntil?: number;
        readonly archive?: boolean;
        readonly pin?: boolean;
        readonly markUnread?: boolean;
    } | undefined;
    size: number;
    changed: number;
    active: number;
    role: number;
    markedUnread: boolean;
    mutedUntil: number;
    archived: boolean;
    pinned: boolean;
    blocked: boolean;
    left: boolean;
    last: number;
    held: Span[];
    tail: number;
    delivered: number;
    read: number;
    confirmedDelivered: number;
    confirmedRead: number;
    members: MemberRecord[];
    membersKnown: boolean;
    tickDelivered: number;
    tickRead: number;
    confirmed?: {
        readonly upTo: number;
        readonly except: readonly Span[];
        readonly read?: number;
    } | undefined;
    unseen?: readonly Span[] | undefined;
    unseenReplies?: readonly UnseenReply[] | undefined;
    threadRead?: number;
    ordinal: number;
    readOrdinal: number;
    own: number;
    ownAtRead: number;
    counted: number;
    gone: number;
    mentions: number;
    tallied: {
        version: number;
        amended: number;
        last: number;
    };
    since: TallyRecord[];
    unreadBlocked?: number;
    amended: number;
    known: number;
    hidden: Span[];
    withheld?: {
        readonly spans: readonly Span[];
        readonly at: number;
    } | undefined;
    version: number;
    incarnation: bigint;
    doubt: Span[];
    doubtAmended: boolean;
    preview?: MessageRecord | undefined;
}
export interface TallyRecord {
    readonly seq: number;
    readonly version: number;
    readonly gone: number;
    readonly mentions: number;
    readonly unreadBlocked?: number;
}
export interface LaneRecord {
    readonly conversation: string;
    stream: bigint;
    next: number;
    broken: boolean;
}
export interface DraftRecord extends ExtrasRecord {
    readonly id: string;
    order: number;
    readonly conversation: string;
    stream: bigint;
    number: number;
    readonly kind: number;
    text?: string | undefined;
    data?: Uint8Array | undefined;
    status: "queued" | "sent" | "failed";
    seq: number;
    code: number;
    name: string;
    reason: string;
    readonly createdAt: number;
    files?: readonly FileRecord[] | undefined;
    waiting?: true | undefined;
}
export interface FileRecord {
    readonly id: string;
    readonly type: string;
    readonly size: number;
    ticket?: UploadTicket | undefined;
    inMemory?: true;
}
export interface UploadTicket {
    readonly media: string;
    readonly url: string;
    readonly sealed?: true;
}
export interface ChangeRecord {
    readonly conversation: string;
    readonly seq: number;
    readonly origin: string;
    readonly emoji?: string;
    readonly text?: string | undefined;
    readonly data?: string | undefined;
    readonly card?: string;
}
export interface SideRecords {
    keys(prefix: string): Promise<string[]>;
    values(prefix: string): Promise<Uint8Array[]>;
    write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
}
export interface MetaRecord {
    user: string;
    tenant?: number;
    readonly device: string;
    incarnation: bigint;
    restoring: boolean;
    cursor: Uint8Array;
    stream: bigint;
    streams: bigint[];
    nextOrder: number;
    bodyMax: number;
    encryption?: boolean;
    pins?: readonly string[];
    features?: readonly string[];
    waiting?: boolean;
    clockOffset?: number;
    readOnly?: boolean;
    changes?: readonly ChangeRecord[];
    erasing?: {
        users: readonly {
            user: string;
            at: number;
            direct: string;
        }[];
        id: string;
        from: number;
    } | undefined;
}
export interface Saved {
    readonly meta?: MetaRecord | undefined;
    readonly conversations: ConversationRecord[];
    readonly lanes: LaneRecord[];
    readonly drafts: DraftRecord[];
}
export interface Changes {
    meta?: MetaRecord | undefined;
    conversations: ConversationRecord[];
    lanes: LaneRecord[];
    drafts: DraftRecord[];
    dropped: string[];
    gone: string[];
    cut: {
        readonly conversation: string;
        readonly from: number;
        readonly to: number;
    }[];
    messages: MessageRecord[];
    amendments: AmendmentRecord[];
}
export interface Store {
    load(owner?: {
        readonly user: string;
        readonly tenant: number;
    }): Promise<Saved>;
    apply(changes: Changes): Promise<MessageRecord[]>;
    messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]>;
    close(): Promise<void>;
    erase(): Promise<void>;
    readonly sideRecords?: SideRecords;
}
export declare function isEmpty(c: Changes): boolean;
export declare function noChanges(): Changes;
export interface UnseenReply {
    readonly seq: number;
    readonly root: number;
}
