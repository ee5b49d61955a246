import type { Attachment, UploadProgress } from "./attachment-api.js";
import type { CallSummary } from "./call-api.js";
import type { Encryption, EncryptionApi } from "./encryption-api.js";
import type { LinkFetcher, LinkPreview } from "./link-api.js";
import type { Poll } from "./poll-api.js";
import type { ThreadSummary, UnreadThread } from "./thread-api.js";
export type ConversationId = string;
export type UserId = string;
export type DeviceId = string;
export type MediaId = string;
export type Metadata = {
    readonly [key: string]: unknown;
};
export type Card = {
    readonly type: string;
    readonly [key: string]: unknown;
};
export interface Place {
    readonly latitude: number;
    readonly longitude: number;
    readonly accuracy?: number;
    readonly name?: string;
    readonly address?: string;
}
export type Permission = "read" | "send" | "attach" | "react" | "edit" | "delete" | "mention_everyone" | "add_members" | "invite" | "describe" | "set_metadata" | "set_timer" | "leave" | "delete_any" | "remove_members" | "set_roles" | "set_policy" | "freeze" | "silence" | "set_slow_mode" | "set_permissions" | "pin" | "thread" | "poll" | "call";
export type Feature = "cards" | "controls" | "pins" | "polls" | "threads" | "link_previews" | "waiting" | "rooms" | "owner_rooms" | "calls" | "sorted_search" | "room_limits";
export interface Controls {
    readonly frozen: boolean;
    readonly frozenByBackend: boolean;
    readonly locked: boolean;
    readonly slowMode: number;
    readonly permissions: Partial<Record<Permission, Role | "nobody">>;
    readonly followThreads?: boolean;
    readonly public?: boolean;
    readonly maxLength?: number;
    readonly joinedBefore?: Date;
}
export interface ControlChange {
    readonly frozen?: boolean;
    readonly slowMode?: number;
    readonly permissions?: Partial<Record<Permission, Role | "nobody" | "default">>;
    readonly public?: boolean;
    readonly maxLength?: number;
    readonly joinedBefore?: Date;
}
export interface JoinRoomOptions {
    readonly visit?: boolean;
}
export interface BanOptions {
    readonly until?: Date;
    readonly deleteMessages?: boolean;
}
export interface EditOptions {
    readonly card?: Card | null;
}
export type Kind = "text" | "image" | "video" | "audio" | "document" | "ciphertext" | "system" | "unknown";
export type DataKind = "image" | "video" | "audio" | "document" | "ciphertext";
export type Role = "none" | "member" | "admin" | "owner";
export type Tick = "sent" | "delivered" | "read";
export type ConnectionStatus = "offline" | "connecting" | "syncing" | "online" | "stopped";
export interface Connection {
    readonly status: ConnectionStatus;
    readonly retryAt?: number;
    readonly error?: Failure;
    readonly paused?: true;
    readonly cannotEncrypt?: true;
    readonly cannotSetName?: true;
    readonly cannotCreate?: true;
    readonly editWindow?: number;
    readonly deleteWindow?: number;
    readonly readOnly?: true;
    readonly cannotDelete?: true;
}
export type FailureCode = "overloaded" | "stopping" | "unavailable" | "disk_full" | "retry_in_order" | "resend_unknown" | "not_member" | "not_allowed" | "too_large" | "bad_request" | "number_reused" | "already_exists" | "group_full" | "unknown_user" | "unsupported" | "too_late" | "bad_invite" | "blocked" | "no_media" | "over_quota" | "bad_token" | "revoked" | "suspended" | "rejected" | "encrypted" | "wrong_offset" | "stale_epoch" | "slow_mode" | "bad_card" | "frozen" | "silenced" | "held" | "refused" | "network" | "websocket_blocked" | "interrupted" | "token" | "protocol" | "replaced" | "outbox_full" | "store_full" | "store_broken" | "other_user" | "erased" | "unknown" | "restored" | "closed";
export interface Failure {
    readonly code: FailureCode;
    readonly message: string;
}
export interface Member {
    readonly user: UserId;
    readonly name: string;
    readonly picture: string;
    readonly role: Role;
    readonly delivered: number;
    readonly read: number;
    readonly service?: boolean;
    readonly silencedUntil?: Date;
}
export interface Policy {
    readonly adminsSend: boolean;
    readonly membersAdd: boolean;
    readonly membersEdit: boolean;
    readonly openHistory: boolean;
}
export type ConversationKind = "direct" | "group" | "channel";
export interface Conversation {
    readonly id: ConversationId;
    readonly kind: ConversationKind;
    readonly title: string;
    readonly picture: string;
    readonly metadata?: Metadata;
    readonly externalId?: string;
    readonly policy: Policy;
    readonly timer: number;
    readonly encrypted: boolean;
    readonly encryptedSince?: number;
    readonly size: number;
    readonly peer?: Member;
    readonly last: number;
    readonly version: number;
    readonly changed: Date;
    readonly active: Date;
    readonly role: Role;
    readonly delivered: number;
    readonly read: number;
    readonly unread: number;
    readonly mentions: number;
    readonly markedUnread: boolean;
    readonly pinned: boolean;
    readonly archived: boolean;
    readonly blocked: boolean;
    readonly mutedUntil?: Date;
    readonly preview?: Message;
    readonly members?: readonly Member[];
    readonly left: boolean;
    tick(seq: number): Tick | undefined;
    readonly firstUnseen?: number;
    readonly backendOwned?: boolean;
    readonly controls?: Controls;
    readonly may?: readonly Permission[];
    readonly silencedUntil?: Date;
    readonly pinnedMessages?: readonly number[];
    readonly unreadThreads?: readonly UnreadThread[];
    readonly totalUnread?: number;
    readonly removed?: boolean;
    readonly lastReaction?: ReceivedReaction;
    readonly nextSendAt?: Date;
    readonly call?: number;
}
export interface ReceivedReaction {
    readonly seq: number;
    readonly user: UserId;
    readonly emoji: string;
}
export interface SystemEvent {
    readonly type: "created" | "added" | "removed" | "left" | "role" | "renamed" | "described" | "policy" | "joined" | "timer" | "encrypted" | "encryption_reset" | "unknown" | "frozen" | "unfrozen" | "pinned" | "unpinned";
    readonly users: readonly UserId[];
    readonly role: Role;
    readonly title: string;
    readonly policy?: Policy;
    readonly timer?: number;
    readonly byOperator?: boolean;
    readonly seq?: number;
}
export interface Reaction {
    readonly emoji: string;
    readonly count: number;
    readonly mine: boolean;
    readonly users: readonly UserId[];
}
export interface Message {
    readonly type: "message";
    readonly conversation: ConversationId;
    readonly seq: number;
    readonly messageId: string;
    readonly from: UserId;
    readonly at: Date;
    readonly kind: Kind;
    readonly text?: string;
    readonly data?: Uint8Array;
    readonly unreadable?: "history" | "invalid";
    readonly waiting?: true;
    readonly event?: SystemEvent;
    readonly replyTo?: number;
    readonly forwarded: boolean;
    readonly mentions: readonly UserId[];
    readonly media: readonly MediaId[];
    readonly metadata?: Metadata;
    readonly importedAt?: Date;
    readonly editedAt?: Date;
    readonly streaming?: boolean;
    readonly deleted: boolean;
    readonly reactions: readonly Reaction[];
    readonly stream: bigint;
    readonly number: number;
    readonly own: boolean;
    readonly card?: Card;
    readonly mentionsEveryone?: boolean;
    readonly notice?: boolean;
    readonly silent?: boolean;
    readonly markdown?: boolean;
    readonly failed?: boolean;
    readonly caption?: string;
    readonly attachments?: readonly Attachment[];
    readonly pending?: boolean;
    readonly pinned?: boolean;
    readonly poll?: Poll;
    readonly link?: LinkPreview;
    readonly thread?: number;
    readonly threadOnly?: boolean;
    readonly replies?: ThreadSummary;
    readonly moderated?: boolean;
    readonly fromStaff?: boolean;
    readonly call?: CallSummary;
}
export interface Withheld {
    readonly type: "withheld";
    readonly conversation: ConversationId;
    readonly from: number;
    readonly to: number;
    readonly unavailable?: boolean;
}
export type Item = Message | Withheld;
export interface Range {
    readonly from: number;
    readonly to: number;
}
export interface Extras {
    readonly replyTo?: number;
    readonly forwarded?: boolean;
    readonly mentions?: readonly UserId[];
    readonly media?: readonly MediaId[];
    readonly metadata?: Metadata;
}
export interface SendOptions extends Extras {
    readonly key?: string;
    readonly card?: Card;
    readonly mentionsEveryone?: boolean;
    readonly markdown?: boolean;
    readonly thread?: number;
    readonly threadOnly?: boolean;
}
export interface ReplyWriter {
    readonly seq: Promise<number>;
    readonly text: string;
    readonly signal: AbortSignal;
    append(text: string): void;
    finish(text?: string): Promise<void>;
}
export interface StreamedReply extends ReplyWriter {
    fail(): Promise<void>;
}
export interface CreateOptions {
    readonly key?: string;
    readonly metadata?: Metadata;
    readonly encrypted?: boolean;
    readonly openHistory?: boolean;
}
export interface Draft extends Extras {
    readonly id: string;
    readonly conversation: ConversationId;
    readonly kind: Kind;
    readonly text?: string;
    readonly data?: Uint8Array;
    readonly status: "queued" | "sent" | "failed";
    readonly seq?: number;
    readonly error?: Failure;
    readonly createdAt: Date;
    readonly card?: Card;
    readonly mentionsEveryone?: boolean;
    readonly markdown?: boolean;
    readonly caption?: string;
    readonly attachments?: readonly Attachment[];
    readonly upload?: UploadProgress;
    readonly poll?: Poll;
    readonly link?: LinkPreview;
    readonly thread?: number;
    readonly threadOnly?: boolean;
    readonly behindUpload?: boolean;
}
export type Body = string | {
    readonly kind: DataKind;
    readonly data: Uint8Array;
};
export interface Edit {
    readonly at: Date;
    readonly text?: string;
    readonly data?: Uint8Array;
}
export interface Invitation {
    readonly code: string;
    readonly expires?: Date;
    readonly left?: number;
    readonly by: UserId;
}
export interface Invited {
    readonly conversation: ConversationId;
    readonly kind: ConversationKind;
    readonly title: string;
    readonly description: string;
    readonly picture: string;
    readonly size: number;
}
export interface ListQuery {
    readonly archived?: boolean;
    readonly after?: string;
    readonly limit?: number;
}
export interface ListPage {
    readonly pinned: readonly Conversation[];
    readonly conversations: readonly Conversation[];
    readonly next?: string;
}
export interface Badge {
    readonly unread: number;
    readonly conversations: number;
    readonly mentions: number;
    readonly threads?: number;
    readonly total?: number;
}
export interface UploadOptions {
    readonly type?: string;
    readonly progress?: (sent: number, size: number) => void;
    readonly signal?: AbortSignal;
}
export interface Held {
    readonly items: readonly Item[];
    readonly holes: readonly Range[];
}
export interface HistoryQuery {
    readonly before?: number;
    readonly after?: number;
    readonly around?: number;
    readonly limit?: number;
}
export interface Page {
    readonly items: readonly Item[];
    readonly from: number;
    readonly to: number;
    readonly before: boolean;
    readonly after: boolean;
    readonly partial: boolean;
}
export interface Presence {
    readonly user: UserId;
    readonly online: boolean;
    readonly lastSeen?: Date;
    readonly hidden: boolean;
}
export type Audience = "shared" | "everybody" | "nobody";
export interface Profile {
    readonly user: UserId;
    readonly name: string;
    readonly picture: string;
    readonly lastSeenTo?: Audience;
    readonly hideReads?: boolean;
    readonly metadata?: Metadata;
    readonly service?: boolean;
}
export interface Device {
    readonly id: DeviceId;
    readonly name: string;
    readonly platform: string;
    readonly created: Date;
    readonly lastSeen?: Date;
    readonly online: boolean;
    readonly current: boolean;
    readonly push?: PushProvider;
}
export type PushProvider = "web" | "apns" | "apns_sandbox" | "fcm" | "fcm_installation";
export type PushAddress = {
    readonly address: string;
    readonly hidePreview?: boolean;
    readonly dataOnly?: boolean;
    readonly topic?: string;
} & ({
    readonly provider: Exclude<PushProvider, "web">;
} | {
    readonly provider: "web";
    readonly p256dh: Uint8Array;
    readonly auth: Uint8Array;
});
export interface PushSettings {
    readonly web: boolean;
    readonly apns: boolean;
    readonly fcm: boolean;
    readonly webKey: Uint8Array;
    readonly registered?: {
        readonly provider: PushProvider;
        readonly address: string;
        readonly hidePreview: boolean;
        readonly dataOnly?: true;
        readonly topic?: string;
    };
}
export interface PushContent {
    readonly type: "message" | "clear";
    readonly user: UserId;
    readonly conversation: string;
    readonly seq: number;
    readonly badge: number;
    readonly title?: string;
    readonly body?: string;
    readonly from?: UserId;
    readonly from_name?: string;
    readonly unread?: number;
    readonly total?: number;
    readonly mention?: boolean;
    readonly thread?: number;
    readonly call?: "voice" | "video";
    readonly ring_ms?: number;
    readonly ring_end?: "answered" | "declined" | "missed" | "ended";
}
export interface PushApi {
    set(address: PushAddress): Promise<void>;
    remove(): Promise<void>;
    settings(): Promise<PushSettings>;
}
export interface Events {
    connection: {
        readonly type: "connection";
        readonly connection: Connection;
    };
    conversation: {
        readonly type: "conversation";
        readonly id: ConversationId;
    };
    messages: {
        readonly type: "messages";
        readonly id: ConversationId;
        readonly items: readonly Item[];
        readonly hole?: Range;
    };
    amended: {
        readonly type: "amended";
        readonly id: ConversationId;
        readonly items: readonly Item[];
        readonly again?: Range;
    };
    draft: {
        readonly type: "draft";
        readonly id: ConversationId;
        readonly draft: Draft;
        readonly discarded: boolean;
    };
    presence: {
        readonly type: "presence";
        readonly presence: Presence;
    };
    typing: {
        readonly type: "typing";
        readonly id: ConversationId;
        readonly user: UserId;
        readonly active: boolean;
    };
    profile: {
        readonly type: "profile";
        readonly profile: Profile;
    };
    encryption: {
        readonly type: "encryption";
        readonly id: ConversationId;
    };
    gone: {
        readonly type: "gone";
        readonly id: ConversationId;
    };
    restored: {
        readonly type: "restored";
        readonly id: ConversationId;
        readonly from: number;
    };
    trouble: {
        readonly type: "trouble";
        readonly error: Failure;
    };
    leader: {
        readonly type: "leader";
        readonly leader: boolean;
    };
    stopped: {
        readonly type: "stopped";
        readonly error: Failure;
    };
}
export type EventName = keyof Events;
export type AnyEvent = Events[EventName];
export type ConversationEvent = Extract<AnyEvent, {
    readonly id: ConversationId;
}>;
export interface WebSocketLike {
    binaryType: string;
    readonly readyState: number;
    readonly bufferedAmount: number;
    onopen: ((event: never) => void) | null;
    onmessage: ((event: never) => void) | null;
    onclose: ((event: never) => void) | null;
    onerror: ((event: never) => void) | null;
    send(data: string | Uint8Array<ArrayBuffer>): void;
    close(code?: number, reason?: string): void;
}
export interface WebSocketConstructor {
    new (url: string, protocols: string[]): WebSocketLike;
}
export interface Options {
    url?: string;
    token: (...signal: never[]) => Promise<string> | string;
    device?: {
        readonly name?: string;
        readonly platform?: string;
    };
    subjectClaim?: string;
    newDevice?: boolean;
    subprotocol?: "proto" | "json";
    store?: import("./store.js").Store;
    webSocket?: WebSocketConstructor;
    messagesMax?: number;
    catchUpMax?: number;
    encryption?: Encryption | (() => Promise<Encryption>);
    fetchLink?: LinkFetcher;
}
export interface ClientApi {
    readonly user: UserId;
    readonly device: DeviceId;
    readonly connection: Connection;
    readonly bodyMax: number;
    readonly leader: boolean;
    readonly durable: boolean;
    readonly push: PushApi;
    readonly encryption: EncryptionApi;
    conversations(): readonly Conversation[];
    conversation(id: ConversationId): Conversation | undefined;
    previews(ids: readonly ConversationId[]): void;
    send(id: ConversationId, body: Body, extras?: SendOptions): Promise<Draft>;
    drafts(id: ConversationId): readonly Draft[];
    resend(draft: Draft | string): Promise<Draft>;
    discard(draft: Draft | string): Promise<void>;
    sendFirst(draft: Draft | string): Promise<void>;
    messages(id: ConversationId, range?: Partial<Range>): Promise<Held>;
    history(id: ConversationId, query?: HistoryQuery): Promise<Page>;
    edit(id: ConversationId, seq: number, body: string | Uint8Array, options?: EditOptions): Promise<void>;
    edits(id: ConversationId, seq: number): Promise<readonly Edit[]>;
    deleteForEveryone(id: ConversationId, seqs: readonly number[]): Promise<void>;
    deleteForMe(id: ConversationId, which: readonly number[] | Range): Promise<void>;
    react(id: ConversationId, seq: number, emoji: string): Promise<void>;
    report(id: ConversationId, seqs: readonly number[], reason: string, quotes?: readonly string[]): Promise<void>;
    upload(id: ConversationId, file: Blob | Uint8Array, options?: UploadOptions): Promise<MediaId>;
    url(id: ConversationId, media: MediaId, name?: string): Promise<string>;
    uploadPicture(file: Blob | Uint8Array, options?: UploadOptions): Promise<string>;
    pictureUrl(picture: string): Promise<string>;
    markRead(id: ConversationId, seq?: number): Promise<void>;
    mute(id: ConversationId, until: Date | null): Promise<void>;
    markUnread(id: ConversationId, unread: boolean): Promise<void>;
    archive(id: ConversationId, archived: boolean): Promise<void>;
    pin(id: ConversationId, pinned: boolean): Promise<void>;
    block(user: UserId, blocked: boolean): Promise<Conversation>;
    list(query?: ListQuery): Promise<ListPage>;
    badge(): Promise<Badge>;
    createDirect(user: UserId, options?: Pick<CreateOptions, "metadata" | "encrypted">): Promise<Conversation>;
    createGroup(title: string, users: readonly UserId[], options?: CreateOptions): Promise<Conversation>;
    createChannel(title: string, options?: Omit<CreateOptions, "encrypted">): Promise<Conversation>;
    findConversation(externalId: string): Promise<Conversation | undefined>;
    rename(id: ConversationId, title: string): Promise<void>;
    description(id: ConversationId): Promise<string>;
    describe(id: ConversationId, change: {
        readonly description?: string;
        readonly picture?: string;
        readonly metadata?: Metadata | null;
        readonly encrypted?: true;
    }): Promise<void>;
    govern(id: ConversationId, policy: Partial<Policy>): Promise<void>;
    setTimer(id: ConversationId, seconds: number): Promise<void>;
    addMembers(id: ConversationId, users: readonly UserId[], options?: {
        readonly shareHistory?: boolean;
    }): Promise<void>;
    removeMembers(id: ConversationId, users: readonly UserId[]): Promise<void>;
    leave(id: ConversationId): Promise<void>;
    setRole(id: ConversationId, user: UserId, role: Exclude<Role, "none">): Promise<void>;
    members(id: ConversationId): Promise<readonly Member[]>;
    invite(id: ConversationId, limits?: {
        readonly expires?: Date;
        readonly uses?: number;
    }): Promise<Invitation>;
    invitations(id: ConversationId): Promise<readonly Invitation[]>;
    takeBackInvitation(code: string): Promise<void>;
    lookAtInvitation(code: string): Promise<Invited>;
    join(code: string): Promise<Conversation>;
    presence(users: readonly UserId[]): Promise<readonly Presence[]>;
    watch(ids: readonly ConversationId[]): void;
    typing(id: ConversationId, active: boolean): void;
    devices(): Promise<readonly Device[]>;
    revoke(device: DeviceId): Promise<void>;
    profiles(users: readonly UserId[]): Promise<readonly Profile[]>;
    searchUsers(query: string, limit?: number): Promise<readonly Profile[]>;
    setProfile(change: {
        readonly name?: string;
        readonly picture?: string;
        readonly lastSeenTo?: Audience;
        readonly hideReads?: boolean;
    }): Promise<Profile>;
    on<N extends EventName>(name: N, listener: (event: Events[N]) => void): () => void;
    events(): AsyncIterableIterator<AnyEvent>;
    serverTime(): Date;
    reconnect(): void;
    close(): Promise<void>;
    erase(): Promise<void>;
}
