// What an app sees of this package: the options that it gives, the values that it
// gets, and the events that it hears. docs/sdk/javascript.md says how to use them.
// The comments, without their @remarks, also document the Kotlin and Swift SDKs.
import type { Attachment, UploadProgress } from "./attachment-api.js";
import type { CallSummary } from "./call-api.js";
import type { Encryption, EncryptionApi } from "./encryption-api.js";
import type { LinkFetcher, LinkPreview } from "./link-api.js";
import type { Poll } from "./poll-api.js";
import type { ThreadSummary, UnreadThread } from "./thread-api.js";

/** A conversation's 16 bytes as 32 hexadecimal digits. Methods also accept its UUID, in either case, or `external:` and its external ID.
 * Compare it with an ID from your backend by `sameId`, not `===`. */
export type ConversationId = string;

/** A user, named by the `sub` of his token. */
export type UserId = string;

/** A device's 16 bytes as 32 hexadecimal digits; empty for the clients that name none. */
export type DeviceId = string;

/** An uploaded file, as 32 or more hexadecimal digits. */
export type MediaId = string;

/** The app's own JSON object on a message or conversation: at most 2,048 bytes when serialized. */
export type Metadata = { readonly [key: string]: unknown };

/** A JSON object of at most 12 KiB beside a message's body. `type` is `link`, `location`, `poll`, or the app's own name with a dot, such as `shop.offer`.
 * Any member can send any card: check the sender and the fields before you trust it. */
export type Card = { readonly type: string; readonly [key: string]: unknown };

/** The fields of a location card. */
export interface Place {
  readonly latitude: number;
  readonly longitude: number;
  /** In metres. */
  readonly accuracy?: number;
  readonly name?: string;
  readonly address?: string;
}

/** Something that a member may be allowed to do. A conversation can override those from `send` to `leave`, `pin`, `thread`, `poll` and `call`. */
export type Permission =
  | "read" | "send" | "attach" | "react" | "edit" | "delete" | "mention_everyone"
  | "add_members" | "invite" | "describe" | "set_metadata" | "set_timer" | "leave" | "delete_any"
  | "remove_members" | "set_roles" | "set_policy" | "freeze" | "silence" | "set_slow_mode" | "set_permissions" | "pin" | "thread" | "poll" | "call";

/** Something that a server offers. Its operator must turn on `link_previews`, `owner_rooms` and `calls`. */
export type Feature = "cards" | "controls" | "pins" | "polls" | "threads" | "link_previews" | "waiting" | "rooms" | "owner_rooms" | "calls"
  | "sorted_search" | "room_limits";

/** Restrictions on what the members of a conversation can do. */
export interface Controls {
  /** The conversation is read-only. */
  readonly frozen: boolean;
  /** Only the backend can lift the freeze. */
  readonly frozenByBackend: boolean;
  /** Only the backend can change `permissions` and `slowMode`. */
  readonly locked: boolean;
  /**
   * The time between two messages of a member, or zero. Admins are exempt.
   * @remarks In seconds.
   */
  readonly slowMode: number;
  /** The least role for each permission that is overridden. */
  readonly permissions: Partial<Record<Permission, Role | "nobody">>;
  /** Every member follows each thread, as in a small group. Only the backend sets it. */
  readonly followThreads?: boolean;
  /** Any user can follow the channel without an invitation, and read its history. */
  readonly public?: boolean;
  /** The most characters (code points) in a text or caption of a channel's follower. */
  readonly maxLength?: number;
  /** Only those followers of a channel can write who first joined before this time. */
  readonly joinedBefore?: Date;
}

/** A change of a conversation's controls. Absent fields stay as they are. */
export interface ControlChange {
  /** Makes the conversation read-only, or lifts that. */
  readonly frozen?: boolean;
  /**
   * The time between two messages of a member, up to an hour. Zero ends slow mode.
   * @remarks In seconds.
   */
  readonly slowMode?: number;
  /** The least role for each permission to change. `default` removes the override. */
  readonly permissions?: Partial<Record<Permission, Role | "nobody" | "default">>;
  /** Lets any user follow a channel and read its whole history, or ends that. It needs the feature `owner_rooms`. */
  readonly public?: boolean;
  /** Limits the texts of a channel's followers, to at most 65,535 characters. Zero ends that. It needs the feature `room_limits`. */
  readonly maxLength?: number;
  /** Lets only followers write who first joined before this time. The start of 1970 ends that. It needs the feature `room_limits`. */
  readonly joinedBefore?: Date;
}

/** Options of `Client.joinRoom`. */
export interface JoinRoomOptions {
  /** Lets `endVisit` leave the room, unless the user follows it already. */
  readonly visit?: boolean;
}

/** Options of `Client.ban`. */
export interface BanOptions {
  /** When the ban ends. By default it lasts until it is lifted. */
  readonly until?: Date;
  /** Also deletes the user's messages of the last 24 hours. */
  readonly deleteMessages?: boolean;
}

/** Options of `Client.edit`. */
export interface EditOptions {
  /** Replaces the message's card, and `null` removes it. By default the card stays. */
  readonly card?: Card | null;
}

/** What a message carries. `unknown` is one that only newer clients know. */
export type Kind = "text" | "image" | "video" | "audio" | "document" | "ciphertext" | "system" | "unknown";

/** A kind that a client may send with bytes. */
export type DataKind = "image" | "video" | "audio" | "document" | "ciphertext";

export type Role = "none" | "member" | "admin" | "owner";

/** How far one of the user's own messages has come. */
export type Tick = "sent" | "delivered" | "read";

/** `stopped` is final: open a new client. */
export type ConnectionStatus = "offline" | "connecting" | "syncing" | "online" | "stopped";

/** The state of the connection to the server. */
export interface Connection {
  readonly status: ConnectionStatus;
  /**
   * While offline: when the next attempt is due.
   * @remarks In milliseconds, as `Date.now()` counts.
   */
  readonly retryAt?: number;
  /** Why there is no connection. Unless it has stopped, the client keeps trying. */
  readonly error?: Failure;
  /** While offline: `pause` has disconnected a client on a host, and no attempt is made until `resume`. */
  readonly paused?: true;
  /** While online: the operator does not let users turn encryption on. */
  readonly cannotEncrypt?: true;
  /** While online: only the application's backend sets display names. */
  readonly cannotSetName?: true;
  /** With `online`: only the app's backend creates conversations. */
  readonly cannotCreate?: true;
  /**
   * While online: for how long after sending an author can edit a message. Absent without a limit.
   * @remarks In milliseconds.
   */
  readonly editWindow?: number;
  /** While online: the same for deleting a message for everyone. */
  readonly deleteWindow?: number;
  /** While online: the token is for reading only. `Conversation.may` takes that into account. */
  readonly readOnly?: true;
  /** While online: only the application's backend deletes messages for everyone and sets timers. */
  readonly cannotDelete?: true;
}

/**
 * Why something failed. Most codes are the server's.
 * @remarks docs/reference/protocol.md lists the server's.
 */
export type FailureCode =
  // The server's refusals.
  | "overloaded" | "stopping" | "unavailable" | "disk_full" | "retry_in_order" | "resend_unknown"
  | "not_member" | "not_allowed" | "too_large" | "bad_request" | "number_reused" | "already_exists"
  | "group_full" | "unknown_user" | "unsupported" | "too_late" | "bad_invite" | "blocked" | "no_media" | "over_quota"
  | "bad_token" | "revoked" | "suspended"
  /** The server's moderation hook refused a send or an edit. The message has the reason, as plain text for the user. */
  | "rejected"
  /** The call is not possible in an encrypted conversation, or this client has no encryption. */
  | "encrypted"
  /** The server lacks the start of a streamed reply. `ReplyWriter` handles it. */
  | "wrong_offset"
  /** The conversation's keys kept changing during the call. Try again. */
  | "stale_epoch"
  /** The member must wait before their next message. The outbox handles it. */
  | "slow_mode"
  /** The card is malformed or too large. */
  | "bad_card"
  /** The conversation is read-only. */
  | "frozen"
  /** The user cannot write until `Conversation.silencedUntil`. */
  | "silenced"
  /** The conversation is on hold, so nothing in it can be deleted for everyone. */
  | "held"
  /** A refusal whose code this SDK does not know. The message names it. */
  | "refused"
  // The connection's.
  /** There is no connection. */
  | "network"
  /** The server is reachable, but a proxy or firewall blocks WebSockets. The client keeps trying. */
  | "websocket_blocked"
  /** The response was lost. The server may or may not have carried out the request. */
  | "interrupted"
  /** The token function failed, or returned something that is not a token. */
  | "token"
  /** The server reports that this client is broken or too old. */
  | "protocol"
  /** A newer client has taken over this outbox. */
  | "replaced"
  // The device's.
  /** The outbox holds 10,000 drafts or 64 MiB. */
  | "outbox_full"
  /** Storage is full. Nothing was stored. */
  | "store_full"
  /** The store cannot be read or written. */
  | "store_broken"
  /** The store belongs to another user than the token. */
  | "other_user"
  /** The store was erased. */
  | "erased"
  /** This device does not have the conversation, message or draft. */
  | "unknown"
  /** The draft was sent, and was lost when the server was restored from a backup or recovered from a power failure. */
  | "restored"
  /** The client was closed. */
  | "closed";

/**
 * Why a connection, a draft or the store failed.
 * @remarks `ParleyError` is the same, thrown.
 */
export interface Failure {
  readonly code: FailureCode;
  /** For a developer to read, not for users. */
  readonly message: string;
}

/** A member of a conversation, and how far they have received and read. */
export interface Member {
  readonly user: UserId;
  /** The display name, or empty. */
  readonly name: string;
  /** A reference to the profile picture, or empty. */
  readonly picture: string;
  readonly role: Role;
  readonly delivered: number;
  readonly read: number;
  /** A service account, not a person. Leave it out of lists of people, except in an encrypted conversation. */
  readonly service?: boolean;
  /** When the member's silence ends, as of the last `members` call. Only admins and the member see it. */
  readonly silencedUntil?: Date;
}

/** What a group allows beyond the roles. */
export interface Policy {
  /** Members only read. */
  readonly adminsSend: boolean;
  /** Members add others, and invite. */
  readonly membersAdd: boolean;
  /** Members change title, description and picture. */
  readonly membersEdit: boolean;
  /** Who joins may read what was there before. */
  readonly openHistory: boolean;
}

export type ConversationKind = "direct" | "group" | "channel";

/** A conversation as a list shows it: a value of one moment. */
export interface Conversation {
  readonly id: ConversationId;
  readonly kind: ConversationKind;
  /** Empty for a direct conversation, which has a `peer`. */
  readonly title: string;
  /** A reference to the picture of a group or channel; empty if it has none. */
  readonly picture: string;
  readonly metadata?: Metadata;
  /** The ID that the app's backend gave it; see `findConversation`. */
  readonly externalId?: string;
  readonly policy: Policy;
  /**
   * The time after which new messages disappear; zero for never.
   * @remarks In seconds.
   */
  readonly timer: number;
  /** Whether it is end-to-end encrypted. Once true, it stays true. */
  readonly encrypted: boolean;
  /** The sequence at which encryption was turned on. Earlier polls take no more votes. */
  readonly encryptedSince?: number;
  /** The number of members, including a channel's followers. */
  readonly size: number;
  /** The other user of a direct conversation. Its `user` is empty once that user is erased. */
  readonly peer?: Member;
  /** The highest sequence that this device knows of. */
  readonly last: number;
  readonly version: number;
  readonly changed: Date;
  /** When the newest message came. */
  readonly active: Date;
  /** The user's own role. */
  readonly role: Role;
  /** The sequence up to which the user has received messages. */
  readonly delivered: number;
  /** The sequence up to which the user has read. */
  readonly read: number;
  /** It includes encrypted messages that were resent after `read` had passed them, until the next `markRead`. */
  readonly unread: number;
  /** Unread messages that mention the user, up to 100. */
  readonly mentions: number;
  readonly markedUnread: boolean;
  readonly pinned: boolean;
  readonly archived: boolean;
  /** Whether the user has blocked the peer. */
  readonly blocked: boolean;
  /** Set while it is muted. A time in the far future means indefinitely. */
  readonly mutedUntil?: Date;
  /** The newest message, if this device holds it; see `previews`. */
  readonly preview?: Message;
  /**
   * The other members, if this device knows all of them: always in a direct conversation, and in a group after `members` or an own
   * message.
   */
  readonly members?: readonly Member[];
  /** The user is no longer a member. Stored messages stay readable. */
  readonly left: boolean;
  /** How far one of the user's own messages has come: what all the others have.
   * An encrypted one is `sent` while a member lacks it, and can fall back to that. Any other never falls.
   * `undefined` for a sequence that is not there. */
  tick(seq: number): Tick | undefined;
  /** The first of the resent messages that count in `unread` although `read` has passed them. Open the conversation there. */
  readonly firstUnseen?: number;
  /** The app's backend created it for itself, so no member needs to own it. */
  readonly backendOwned?: boolean;
  /** Absent if none is set. */
  readonly controls?: Controls;
  /** What the user may do now, including the effects of a freeze or a silence. Absent if the server is too old to say. */
  readonly may?: readonly Permission[];
  /** Set while the user is silenced. A `conversation` event follows when that ends. */
  readonly silencedUntil?: Date;
  /** The sequences of the pinned messages, the latest pin first. Absent if there are none. */
  readonly pinnedMessages?: readonly number[];
  /** The followed threads with unread replies, which do not count in `unread`. Absent if there are none. */
  readonly unreadThreads?: readonly UnreadThread[];
  /** The number for a badge: `unread` and the replies of `unreadThreads`, without the messages of blocked users. */
  readonly totalUnread?: number;
  /** Set with `left` if another user or the backend has removed or banned a channel's follower. */
  readonly removed?: boolean;
  /** Someone's reaction to a message of the user, until the next message arrives. It is set only if this device held the message before. */
  readonly lastReaction?: ReceivedReaction;
  /** In slow mode: when the server takes the user's next message, by this device's clock. It can be in the past. */
  readonly nextSendAt?: Date;
  /** The sequence of the open voice or video call. Absent if there is none. */
  readonly call?: number;
}

/** Another user's reaction to one of the user's own messages. */
export interface ReceivedReaction {
  /** The sequence of the message. */
  readonly seq: number;
  readonly user: UserId;
  readonly emoji: string;
}

/** The change that a message of kind `system` reports. */
export interface SystemEvent {
  readonly type: "created" | "added" | "removed" | "left" | "role" | "renamed" | "described" | "policy" | "joined" | "timer"
    | "encrypted" | "encryption_reset" | "unknown" | "frozen" | "unfrozen" | "pinned" | "unpinned";
  readonly users: readonly UserId[];
  readonly role: Role;
  readonly title: string;
  /** Of `policy`. */
  readonly policy?: Policy;
  /** Of `timer`: as in a conversation. */
  readonly timer?: number;
  /** Set if the app's backend made the change. The message's `from` is empty then. */
  readonly byOperator?: boolean;
  /** The message that was pinned or unpinned. */
  readonly seq?: number;
}

/** An emoji, and the users who reacted with it. */
export interface Reaction {
  readonly emoji: string;
  readonly count: number;
  /** Whether the user is among them. */
  readonly mine: boolean;
  /** The first 20; in a channel none. */
  readonly users: readonly UserId[];
}

/** A message as it is now: with its newest body, and its reactions. */
export interface Message {
  readonly type: "message";
  readonly conversation: ConversationId;
  readonly seq: number;
  /** A globally unique UUID for apps to store: `message_id` in the REST API. */
  readonly messageId: string;
  /** The sender. Empty for a user who was erased. */
  readonly from: UserId;
  /** By the server's clock. Order messages by `seq`, not by this. */
  readonly at: Date;
  readonly kind: Kind;
  /** Of kind `text`. */
  readonly text?: string;
  /** Of every other kind that users send. */
  readonly data?: Uint8Array;
  /** Set on a message of kind `ciphertext`, without data, that this device cannot decrypt: `history` if it
   * was sent while the device was not in the group, `invalid` if it is malformed, replayed or forged. */
  readonly unreadable?: "history" | "invalid";
  /** Set with `history` while the message is requested from its author. An `amended` event follows when that ends. */
  readonly waiting?: true;
  /** Of kind `system`. */
  readonly event?: SystemEvent;
  /** The sequence of the message that this one answers. */
  readonly replyTo?: number;
  readonly forwarded: boolean;
  /** Up to 50 members, who are notified even if they muted the conversation. */
  readonly mentions: readonly UserId[];
  /** The IDs of up to 10 attachments; see `url` and `download`. */
  readonly media: readonly MediaId[];
  readonly metadata?: Metadata;
  /** The original time of an imported message. */
  readonly importedAt?: Date;
  /** Set if it was edited. `edits` returns all versions. */
  readonly editedAt?: Date;
  /** True for a streamed reply that is not finished. While the conversation is watched, `text` grows with each `amended` event. */
  readonly streaming?: boolean;
  /** Whether it was deleted for everyone. It then has no text, data or media. */
  readonly deleted: boolean;
  readonly reactions: readonly Reaction[];
  /** With `number`, the idempotency key that the sender's device gave it. */
  readonly stream: bigint;
  readonly number: number;
  /** Whether the user sent it, from any device. */
  readonly own: boolean;
  /** Structured content with a `type`. Show the text if you do not know the type. The backend can replace it without `editedAt`. */
  readonly card?: Card;
  /** It counts as a mention of each member. */
  readonly mentionsEveryone?: boolean;
  /** It is from the app's backend. Its author need not be a member, also in a direct conversation. */
  readonly notice?: boolean;
  /** Show no notification for it. It still counts as unread. */
  readonly silent?: boolean;
  /** Its text is Markdown, also while it streams and after an edit. */
  readonly markdown?: boolean;
  /** A streamed reply that ended incomplete or empty. `text` is what was written until then. See `Client.retryReply`. */
  readonly failed?: boolean;
  /** The text below its files. */
  readonly caption?: string;
  /** Its files, if it has any. */
  readonly attachments?: readonly Attachment[];
  /** It shows an edit or a reaction of the user that is still queued on this device. */
  readonly pending?: boolean;
  /** It is pinned for all members. */
  readonly pinned?: boolean;
  /** Set if it is a poll. Show this in place of the text, which lists the question and the options. */
  readonly poll?: Poll;
  /** The preview of a link in its text. */
  readonly link?: LinkPreview;
  /** The root of its thread, if it is a reply there. */
  readonly thread?: number;
  /** It is shown and unread only in its thread. */
  readonly threadOnly?: boolean;
  /** Set on the root of a thread that has replies, also after the root was deleted. */
  readonly replies?: ThreadSummary;
  /** True for a deleted message that an admin, a moderator or the backend removed, and not its author. */
  readonly moderated?: boolean;
  /** In a room: the sender was an admin or an owner when this device received the message. */
  readonly fromStaff?: boolean;
  /** Set if it is a voice or video call. Show this in place of the text. */
  readonly call?: CallSummary;
}

/** Sequences that have nothing to show to this user. */
export interface Withheld {
  readonly type: "withheld";
  readonly conversation: ConversationId;
  readonly from: number;
  readonly to: number;
  /** In a timeline: these are encrypted messages from before this device joined. */
  readonly unavailable?: boolean;
}

/** A message, or sequences with nothing to show. */
export type Item = Message | Withheld;

/** The sequences `from` to `to`, both included. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** What a message may have besides its body. */
export interface Extras {
  /** The sequence of the message that it answers. */
  readonly replyTo?: number;
  readonly forwarded?: boolean;
  /** Up to 50 members, who are notified even if they muted the conversation. */
  readonly mentions?: readonly UserId[];
  /** The IDs of up to 10 attachments, from `upload`. */
  readonly media?: readonly MediaId[];
  /** Every member can read it. Edits keep it, and deletion removes it. */
  readonly metadata?: Metadata;
}

/** Options of `Client.send`. */
export interface SendOptions extends Extras {
  /** An idempotency key, for apps with a queue of their own. A send with the same conversation and
   * key returns the first draft, while that is in the outbox or among this device's last 1,000 sent. */
  readonly key?: string;
  /** Structured content with a `type`. The body must make sense without it, because notifications and older apps show only that. */
  readonly card?: Card;
  /** Mentions each member of a group. By default only admins may. */
  readonly mentionsEveryone?: boolean;
  /** The text is Markdown. */
  readonly markdown?: boolean;
  /** The sequence of the message in whose thread it replies. That is also the default of `replyTo`. Channels have no threads. */
  readonly thread?: number;
  /** Shows it only in the thread. By default it is also in the timeline, and unread there. */
  readonly threadOnly?: boolean;
}

/** Writes a streamed reply: a text message that readers see grow, and that is stored once. */
export interface ReplyWriter {
  /** Resolves when the placeholder is stored, or with 0 if only the final text is sent. */
  readonly seq: Promise<number>;
  /** All that was appended. */
  readonly text: string;
  /** Aborted when a reader stops the reply, or with a `ParleyError` when the server refuses it. Pass it to what produces the text, and then call `finish`. */
  readonly signal: AbortSignal;
  /** Adds text without waiting. Throws `too_large` for a part that does not fit, and keeps the rest. */
  append(text: string): void;
  /** Stores the reply, by default with all that was appended. After a failure it can be called again. */
  finish(text?: string): Promise<void>;
}

/** The writer that `Client.streamReply` returns. */
export interface StreamedReply extends ReplyWriter {
  /** Ends the reply as failed, with all that was appended. If `seq` is 0, readers have seen nothing, and nothing is sent. */
  fail(): Promise<void>;
}

/** Options for creating a conversation. */
export interface CreateOptions {
  /** An idempotency key of up to 128 bytes: the same user and key get the same group or channel.
   * Default: a random key, which covers the SDK's own retries. */
  readonly key?: string;
  /** Ignored if the conversation exists. */
  readonly metadata?: Metadata;
  /**
   * Turns on end-to-end encryption, also if the conversation exists.
   * @remarks It needs `Options.encryption`.
   */
  readonly encrypted?: boolean;
  /** Lets members who join a group later read its earlier messages. */
  readonly openHistory?: boolean;
}

/** A message in the outbox. */
export interface Draft extends Extras {
  /**
   * Identifies the draft, also after a restart.
   * @remarks It is the same in all tabs.
   */
  readonly id: string;
  readonly conversation: ConversationId;
  readonly kind: Kind;
  readonly text?: string;
  readonly data?: Uint8Array;
  /** `queued`: stored on this device. `sent`: stored by the server. `failed`: refused permanently; call `resend` or `discard`. */
  readonly status: "queued" | "sent" | "failed";
  /** Set once it is sent. */
  readonly seq?: number;
  /** Set if it has failed. */
  readonly error?: Failure;
  /** By this device's clock. */
  readonly createdAt: Date;
  /** Structured content with a `type`. */
  readonly card?: Card;
  /** It mentions each member. */
  readonly mentionsEveryone?: boolean;
  /** Its text is Markdown. */
  readonly markdown?: boolean;
  /** The text below its files. */
  readonly caption?: string;
  /** Its files, if it has any. */
  readonly attachments?: readonly Attachment[];
  /** Set until its files are uploaded. */
  readonly upload?: UploadProgress;
  /** Set if it is a poll. */
  readonly poll?: Poll;
  /** The preview of a link in its text. */
  readonly link?: LinkPreview;
  /** The root of its thread, if it is a reply there. */
  readonly thread?: number;
  /** It is shown and unread only in its thread. */
  readonly threadOnly?: boolean;
  /** It has waited 5 seconds for the upload of an earlier draft. Offer `sendFirst`. After 5 minutes it is sent first by itself. */
  readonly behindUpload?: boolean;
}

/** What to send: a text, or bytes of another kind. */
export type Body = string | { readonly kind: DataKind; readonly data: Uint8Array };

/** One version of a message. */
export interface Edit {
  readonly at: Date;
  readonly text?: string;
  readonly data?: Uint8Array;
}

/** A code with which others can join a group or follow a channel. */
export interface Invitation {
  readonly code: string;
  readonly expires?: Date;
  /** How many more users can join with it. Absent if there is no limit. */
  readonly left?: number;
  readonly by: UserId;
}

/** The conversation that an invitation leads to. */
export interface Invited {
  readonly conversation: ConversationId;
  readonly kind: ConversationKind;
  readonly title: string;
  readonly description: string;
  readonly picture: string;
  readonly size: number;
}

/** Which part of the list `Client.list` reads. */
export interface ListQuery {
  /** Lists only the archived conversations. */
  readonly archived?: boolean;
  /** `next` of the previous page. */
  readonly after?: string;
  /** How many, without the pinned ones; at most 100, which is the default. */
  readonly limit?: number;
}

/** A page of the list, by newest message. A `preview` has only the start of a long text, and no data. */
export interface ListPage {
  /** On the first page. */
  readonly pinned: readonly Conversation[];
  readonly conversations: readonly Conversation[];
  /** Pass it as `after` for the next page. Absent on the last page. */
  readonly next?: string;
}

/** Unread counts over the conversations that are neither muted nor archived. */
export interface Badge {
  readonly unread: number;
  /** With unread messages, or marked as unread. */
  readonly conversations: number;
  /** Unread mentions, which also count in muted and archived conversations. */
  readonly mentions: number;
  /** Followed threads with unread replies. Absent if there are none. */
  readonly threads?: number;
  /** The number for the app's icon: the sum of `Conversation.totalUnread`. */
  readonly total?: number;
}

/** How `Client.upload` goes. */
export interface UploadOptions {
  /** Such as image/jpeg. Default: that of the Blob. */
  readonly type?: string;
  /** Hears how many bytes have left. */
  readonly progress?: (sent: number, size: number) => void;
  /** Ends it. */
  readonly signal?: AbortSignal;
}

/** What this device holds of a range. */
export interface Held {
  readonly items: readonly Item[];
  /** The sequences that it lacks. */
  readonly holes: readonly Range[];
}

/** Which part of a conversation `Client.history` reads: at most one of `before`,
 * `after` and `around`, which are sequences; without one, the newest. */
export interface HistoryQuery {
  readonly before?: number;
  readonly after?: number;
  readonly around?: number;
  /** How many sequences, at most 500. Default 50. */
  readonly limit?: number;
}

/** Consecutive messages of a conversation. */
export interface Page {
  readonly items: readonly Item[];
  /** Every sequence of from..to is in `items`; `to` below `from` means none is. */
  readonly from: number;
  readonly to: number;
  /** Whether there are earlier messages. */
  readonly before: boolean;
  /** Whether there are later messages. */
  readonly after: boolean;
  /** The server was unreachable, so this is only what the device holds. Ask again when the connection is back. */
  readonly partial: boolean;
}

/** Whether a user is online. */
export interface Presence {
  readonly user: UserId;
  readonly online: boolean;
  /** Set while the user is offline, if it is known. */
  readonly lastSeen?: Date;
  /** The user hides their presence. */
  readonly hidden: boolean;
}

/** Who may see whether a user is online. `shared` means users who share a conversation with them. */
export type Audience = "shared" | "everybody" | "nobody";

/** A user's profile. */
export interface Profile {
  readonly user: UserId;
  readonly name: string;
  readonly picture: string;
  /** Only in the user's own profile. */
  readonly lastSeenTo?: Audience;
  /** Only in the user's own profile: direct conversations have no read receipts, in either direction. */
  readonly hideReads?: boolean;
  /** Only in the user's own profile: what the app's backend has set. */
  readonly metadata?: Metadata;
  /** A service account, not a person. */
  readonly service?: boolean;
}

/** One of the user's own devices. */
export interface Device {
  readonly id: DeviceId;
  readonly name: string;
  readonly platform: string;
  readonly created: Date;
  readonly lastSeen?: Date;
  readonly online: boolean;
  /** Whether it is this device. */
  readonly current: boolean;
  /** How it receives notifications, if it has registered a push address. */
  readonly push?: PushProvider;
}

/** A push service and the kind of address that it takes. */
export type PushProvider = "web" | "apns" | "apns_sandbox" | "fcm" | "fcm_installation";

/** Where a device receives notifications. */
export type PushAddress = {
  /** Up to 2,048 bytes: a Web Push endpoint URL, an APNs device token in hexadecimal, an FCM
   * registration token or a Firebase installation ID. */
  readonly address: string;
  /** Keeps message text out of this device's notifications. */
  readonly hidePreview?: boolean;
  /** FCM only: sends data messages, which the Android app must show itself. */
  readonly dataOnly?: boolean;
  /** APNs only: the app's bundle ID, which the server must list in `--apns-topic`. Default: the first one there. */
  readonly topic?: string;
} & (
  | { readonly provider: Exclude<PushProvider, "web"> }
  /** With the subscription's keys, of 65 and 16 bytes. */
  | { readonly provider: "web"; readonly p256dh: Uint8Array; readonly auth: Uint8Array }
);

/** The push services that the server supports, and this device's address. */
export interface PushSettings {
  readonly web: boolean;
  readonly apns: boolean;
  readonly fcm: boolean;
  /** The VAPID public key to subscribe with; empty without Web Push. */
  readonly webKey: Uint8Array;
  /** This device's registered push address. */
  readonly registered?: { readonly provider: PushProvider; readonly address: string; readonly hidePreview: boolean; readonly dataOnly?: true; readonly topic?: string };
}

/** The JSON payload of a Web Push message. */
export interface PushContent {
  /** `message` replaces the conversation's notification. `clear` removes it: it was read elsewhere. */
  readonly type: "message" | "clear";
  /** The recipient. */
  readonly user: UserId;
  /** The conversation's UUID. */
  readonly conversation: string;
  /** Of the newest message, or up to which the user has read. */
  readonly seq: number;
  /** The user's unread messages and thread replies in all conversations. */
  readonly badge: number;
  readonly title?: string;
  readonly body?: string;
  /** The author of the newest message. */
  readonly from?: UserId;
  /** Their display name, or else their user name. */
  readonly from_name?: string;
  /** Unread messages in this conversation. */
  readonly unread?: number;
  /** This conversation's `totalUnread`, which includes thread replies. */
  readonly total?: number;
  readonly mention?: boolean;
  /** The root of the thread to open, if the message is only there. */
  readonly thread?: number;
  /** Set if the message is a call that rings now. */
  readonly call?: "voice" | "video";
  /** With `call`: for how many more milliseconds it rings. */
  readonly ring_ms?: number;
  /** Set if the conversation's call has stopped ringing for this user, and why. */
  readonly ring_end?: "answered" | "declined" | "missed" | "ended";
}

/** This device's push address. In a browser, `@parleychat/client/web-push` manages it. */
export interface PushApi {
  /**
   * Registers this device's push address in place of the previous one. Call it at every start. It fails with `unsupported` if the
   * server is not configured for the provider.
   */
  set(address: PushAddress): Promise<void>;
  /** Stops notifications to this device. Call it before `erase` when the user signs out. */
  remove(): Promise<void>;
  /** Returns the push services that the server supports, and this device's address. */
  settings(): Promise<PushSettings>;
}

/** The events of a client, and what each says. */
export interface Events {
  /** The connection changed. */
  connection: { readonly type: "connection"; readonly connection: Connection };
  /** A conversation is new or has changed. */
  conversation: { readonly type: "conversation"; readonly id: ConversationId };
  /** The next messages of a conversation, in order. */
  messages: {
    readonly type: "messages";
    readonly id: ConversationId;
    readonly items: readonly Item[];
    /** Sequences between the previous event and these items, which `history` fetches. */
    readonly hole?: Range;
  };
  /** Earlier messages were edited, deleted or reacted to, or have disappeared. Those that the user can no longer see are `withheld`. */
  amended: {
    readonly type: "amended";
    readonly id: ConversationId;
    readonly items: readonly Item[];
    /** More of this range may have changed: read again what you show of it. */
    readonly again?: Range;
  };
  /** A draft was queued, sent or discarded, or has failed. A discarded draft keeps its last status. */
  draft: { readonly type: "draft"; readonly id: ConversationId; readonly draft: Draft; readonly discarded: boolean };
  /** A user came online or went offline. */
  presence: { readonly type: "presence"; readonly presence: Presence };
  /** A user is typing, or has stopped. It ends by itself after 6 seconds. */
  typing: { readonly type: "typing"; readonly id: ConversationId; readonly user: UserId; readonly active: boolean };
  /** A profile changed. */
  profile: { readonly type: "profile"; readonly profile: Profile };
  /** The status or a safety number of an encrypted conversation changed. */
  encryption: { readonly type: "encryption"; readonly id: ConversationId };
  /** A conversation no longer exists for this user. */
  gone: { readonly type: "gone"; readonly id: ConversationId };
  /**
   * The server was restored from a backup. Drop the messages from this sequence on; their replacements follow. Lost messages that this
   * device sent return as failed drafts.
   */
  restored: { readonly type: "restored"; readonly id: ConversationId; readonly from: number };
  /** The store is full (`store_full`), has failed or was cleared (`store_broken`), or a queued edit or reaction was refused. The client continues. */
  trouble: { readonly type: "trouble"; readonly error: Failure };
  /** This tab leads, or another does now. */
  leader: { readonly type: "leader"; readonly leader: boolean };
  /** The client has stopped permanently. */
  stopped: { readonly type: "stopped"; readonly error: Failure };
}

export type EventName = keyof Events;
export type AnyEvent = Events[EventName];
/** An event about one conversation, as `Client.subscribe` delivers it. */
export type ConversationEvent = Extract<AnyEvent, { readonly id: ConversationId }>;

/** What a WebSocket must be able to do: that of browsers, of Node, or of `ws`. */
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

/** Options of `Client.open`. Only `token` must be set. */
export interface Options {
  /** Where the server is: ws://host:port/ws or wss://…. Default, in a page: /ws of
   * the page's own host. */
  url?: string;
  /** Returns the token to log in with; may fetch one. It is called before each
   * connection. An error is tried again later, and so is a token that was refused and is
   * given again. After 10 seconds without an answer, `signal` is aborted and the function is called again, with
   * twice the time. A late token still counts. Only a function that declares a parameter gets the signal. It is an
   * `AbortSignal`, typed as `never` so that a function with an optional parameter of its own still fits. */
  token: (...signal: never[]) => Promise<string> | string;
  /** How this device is named to its user. Default: what can be told of the
   * browser and its system. */
  device?: { readonly name?: string; readonly platform?: string };
  /** The token claim that holds the user ID, if the server runs with `--subject-claim`. Default "sub". */
  subjectClaim?: string;
  /** Continues as a new device, and keeps the outbox. Set it when the user signs in again after `revoked`. */
  newDevice?: boolean;
  /** Default `proto`. `json` is for debugging. */
  subprotocol?: "proto" | "json";
  /** Keeps the outbox and what the device holds. Default: IndexedDB in a browser,
   * shared by its tabs; memory elsewhere, and where a browser has no IndexedDB or
   * no locks. */
  store?: import("./store.js").Store;
  /** Default `globalThis.WebSocket`. */
  webSocket?: WebSocketConstructor;
  /** How many messages the device keeps. Beyond that, it drops the oldest of the least recently used conversations. Default 100,000. */
  messagesMax?: number;
  /** How many missed messages of a conversation are fetched after an absence. After more, events report a hole. Default 1,000. */
  catchUpMax?: number;
  /** Adds end-to-end encryption: `encryption()` of `@parleychat/client/encryption`. A function that
   * imports and returns it is called after the first sync, or earlier if a conversation is encrypted. */
  encryption?: Encryption | (() => Promise<Encryption>);
  /** Fetches pages for `previewLink`, in place of the server. */
  fetchLink?: LinkFetcher;
}

/** One user's device: an outbox that survives, a copy of the conversations, and a
 * connection that comes back by itself. Made by `Client.open`. */
export interface ClientApi {
  /** The user that the token names. */
  readonly user: UserId;
  /** This device's id. */
  readonly device: DeviceId;
  readonly connection: Connection;
  /** The server's limit for a message, in bytes of UTF-8. Before the first connection, it is the default. */
  readonly bodyMax: number;
  /** Whether this tab holds the session that all tabs of the browser share. */
  readonly leader: boolean;
  /** Whether what is held survives the page: false with a memory store, and after the browser's storage has failed. */
  readonly durable: boolean;
  /** Where this device receives notifications while the app is closed. */
  readonly push: PushApi;
  /** The status and safety numbers of encrypted conversations. */
  readonly encryption: EncryptionApi;

  /**
   * Returns all conversations on this device, including archived ones: pinned ones first, then by their newest message.
   * @remarks The array is the same one until something changes.
   */
  conversations(): readonly Conversation[];
  /** Returns a conversation if this device has it. */
  conversation(id: ConversationId): Conversation | undefined;
  /**
   * Fetches the last message of each conversation, for rows that come into view. The newest 50 are fetched automatically.
   * `conversation` events follow.
   * @remarks It never throws.
   */
  previews(ids: readonly ConversationId[]): void;

  /** Puts a message into the outbox; resolves when it is durable there, connected or
   * not. Rejects with `outbox_full`, `too_large` or `store_full`: then nothing was
   * stored. */
  send(id: ConversationId, body: Body, extras?: SendOptions): Promise<Draft>;
  /** Returns the drafts of a conversation that are queued, failed, or sent and not yet among its messages, oldest first. */
  drafts(id: ConversationId): readonly Draft[];
  /** Queues a failed draft again, and returns the draft that replaces it. */
  resend(draft: Draft | string): Promise<Draft>;
  /**
   * Deletes a failed draft, or cancels a queued one, which the server then never stores. It fails with `bad_request` if the server
   * may already have the message. The draft is then sent as usual.
   */
  discard(draft: Draft | string): Promise<void>;
  /**
   * Sends a draft without files ahead of the uploads that it waits for. Earlier drafts without files go too, and keep their order.
   * It does nothing for any other draft.
   */
  sendFirst(draft: Draft | string): Promise<void>;

  /**
   * Returns what this device holds of a range, without asking the server. By default the range is the whole conversation. It covers at
   * most the last 1,000 sequences of the range.
   */
  messages(id: ConversationId, range?: Partial<Range>): Promise<Held>;
  /**
   * Returns a page of messages, and fetches those that this device lacks. Set at most one of `before`, `after` and `around`; without
   * them, it returns the newest. It can be called right after `open`. It fails with `unknown` if the user is not a member, or if the
   * device has never seen the conversation and is offline.
   */
  history(id: ConversationId, query?: HistoryQuery): Promise<Page>;

  // What changes messages resolves when the server has stored it; `amended` follows, here
  // and on all devices. Who may do it, and how long, is the server's to say: it refuses with
  // `not_allowed` or `too_late`.
  // With IndexedDB or SQLite and no connection, `edit` and `react` resolve once they are queued on the device.

  /** Gives one of the user's own messages another body: a text, or the data of another kind. */
  edit(id: ConversationId, seq: number, body: string | Uint8Array, options?: EditOptions): Promise<void>;
  /** Returns all versions of a message, oldest first. */
  edits(id: ConversationId, seq: number): Promise<readonly Edit[]>;
  /** Deletes messages for all members: the user's own, or as an admin those of others. */
  deleteForEveryone(id: ConversationId, seqs: readonly number[]): Promise<void>;
  /** Deletes messages for the user alone, on all his devices: some, or a range. He must have
   * read them. */
  deleteForMe(id: ConversationId, which: readonly number[] | Range): Promise<void>;
  /**
   * Sets the user's reaction to a message. An empty `emoji` removes it. Without a connection, the reaction is queued.
   * @remarks Queuing needs IndexedDB or SQLite.
   */
  react(id: ConversationId, seq: number, emoji: string): Promise<void>;
  /** Reports up to 20 messages to the operator. `quotes` discloses the text of encrypted ones: one for each sequence, empty for none. */
  report(id: ConversationId, seqs: readonly number[], reason: string, quotes?: readonly string[]): Promise<void>;

  /** Puts a file where members of the conversation can get it, and resolves with what names
   * it in `Extras.media`. It needs a connection, and is not tried again by itself. */
  upload(id: ConversationId, file: Blob | Uint8Array, options?: UploadOptions): Promise<MediaId>;
  /**
   * Returns a temporary URL of an attachment: ask again each time you show it. An encrypted one is downloaded and decrypted, and gets
   * a local URL. With `name`, a browser saves the download under that name.
   * @remarks In a browser, an encrypted file gets a `blob:` URL: name it with a link's `download` attribute.
   */
  url(id: ConversationId, media: MediaId, name?: string): Promise<string>;
  /** Uploads a profile picture, and returns the reference to pass to `setProfile`. */
  uploadPicture(file: Blob | Uint8Array, options?: UploadOptions): Promise<string>;
  /** Returns a temporary URL for an uploaded picture's `media:` reference. Any other `picture` is returned unchanged and unchecked. */
  pictureUrl(picture: string): Promise<string>;

  /** Marks the messages up to `seq` as read, by default all. It works offline. */
  markRead(id: ConversationId, seq?: number): Promise<void>;
  /** Mutes on all devices of the user; `null` ends it. */
  mute(id: ConversationId, until: Date | null): Promise<void>;
  /** Sets or clears a conversation's unread mark on all of the user's devices. */
  markUnread(id: ConversationId, unread: boolean): Promise<void>;
  /** Archives a conversation, or moves it back to the list. */
  archive(id: ConversationId, archived: boolean): Promise<void>;
  /** Pins or unpins a conversation. */
  pin(id: ConversationId, pinned: boolean): Promise<void>;
  /**
   * Blocks or unblocks a user, and returns the direct conversation with them. Messages sent while they were blocked are never
   * delivered. They are not notified.
   */
  block(user: UserId, blocked: boolean): Promise<Conversation>;

  /** Returns a page of the server's list of conversations, with previews. */
  list(query?: ListQuery): Promise<ListPage>;
  /** Returns the unread counts from the server. */
  badge(): Promise<Badge>;

  /** Returns the direct conversation with a user, and creates it if needed. */
  createDirect(user: UserId, options?: Pick<CreateOptions, "metadata" | "encrypted">): Promise<Conversation>;
  /** Creates a group that the user owns. */
  createGroup(title: string, users: readonly UserId[], options?: CreateOptions): Promise<Conversation>;
  /** Creates a channel, in which admins send and followers read. */
  createChannel(title: string, options?: Omit<CreateOptions, "encrypted">): Promise<Conversation>;
  /** Finds the user's conversation with an external ID, on the device or else on the server. */
  findConversation(externalId: string): Promise<Conversation | undefined>;
  /** Sets the title of a group or channel. */
  rename(id: ConversationId, title: string): Promise<void>;
  /** Returns the description of a group or channel. */
  description(id: ConversationId): Promise<string>;
  /** `metadata` replaces the whole object, and `null` removes it. `encrypted` turns on end-to-end
   * encryption permanently, in a direct conversation or a group. */
  describe(id: ConversationId, change: { readonly description?: string; readonly picture?: string; readonly metadata?: Metadata | null; readonly encrypted?: true }): Promise<void>;
  /** Changes what a group allows. Absent values stay as they are. */
  govern(id: ConversationId, policy: Partial<Policy>): Promise<void>;
  /** Makes new messages disappear after a time from an hour to a year. Zero turns that off. */
  setTimer(id: ConversationId, seconds: number): Promise<void>;
  /** Adds users to a group. With `shareHistory`, they can read its earlier messages. */
  addMembers(id: ConversationId, users: readonly UserId[], options?: { readonly shareHistory?: boolean }): Promise<void>;
  /** Removes users from a group. */
  removeMembers(id: ConversationId, users: readonly UserId[]): Promise<void>;
  /** Leaves a group or channel. */
  leave(id: ConversationId): Promise<void>;
  /** Makes a member an owner, an admin or an ordinary member. */
  setRole(id: ConversationId, user: UserId, role: Exclude<Role, "none">): Promise<void>;
  /** Fetches the members, including the user. */
  members(id: ConversationId): Promise<readonly Member[]>;

  /** Creates a code with which others can join, optionally limited in time or in uses. */
  invite(id: ConversationId, limits?: { readonly expires?: Date; readonly uses?: number }): Promise<Invitation>;
  /** Returns a conversation's invitation codes. */
  invitations(id: ConversationId): Promise<readonly Invitation[]>;
  /** Revokes an invitation code. */
  takeBackInvitation(code: string): Promise<void>;
  /** Returns the conversation that a code leads to, without joining it. */
  lookAtInvitation(code: string): Promise<Invited>;
  /** Joins the conversation that a code leads to. */
  join(code: string): Promise<Conversation>;

  /** Returns whether users are online. */
  presence(users: readonly UserId[]): Promise<readonly Presence[]>;
  /**
   * Sets the conversations that are on the screen, at most 8. Presence, typing and streamed text arrive only for these.
   * @remarks The tabs' sets are joined.
   */
  watch(ids: readonly ConversationId[]): void;
  /** Reports that the user is typing, or has stopped. Call it at each key. */
  typing(id: ConversationId, active: boolean): void;

  /** Returns the user's devices. */
  devices(): Promise<readonly Device[]>;
  /** Signs one of the user's devices out permanently. */
  revoke(device: DeviceId): Promise<void>;
  /** Returns the profiles of users, from memory where they are known. */
  profiles(users: readonly UserId[]): Promise<readonly Profile[]>;
  /**
   * Finds users by display name, best match first: 20 by default and at most 50. It fails with `unsupported` unless the server runs
   * with `--user-search`.
   */
  searchUsers(query: string, limit?: number): Promise<readonly Profile[]>;
  /** Changes the user's profile. Absent values stay as they are. */
  setProfile(change: { readonly name?: string; readonly picture?: string; readonly lastSeenTo?: Audience; readonly hideReads?: boolean }): Promise<Profile>;

  /** Calls `listener` at each event of a name; returns what ends that. */
  on<N extends EventName>(name: N, listener: (event: Events[N]) => void): () => void;
  /** All events from now on. A slow consumer loses nothing: waiting events are merged. */
  events(): AsyncIterableIterator<AnyEvent>;

  /**
   * Returns the current time by the server's clock. Compare it, not the device's time, with times such as a poll's end.
   * Without a connection it is an estimate, and before the first one it is the device's time.
   */
  serverTime(): Date;
  /** Tries to connect at once, without waiting for `retryAt`. Call it when the network changes. */
  reconnect(): void;
  /**
   * Disconnects and closes the stores. Queued messages are sent after the client is opened again.
   * @remarks It ends the session only in this tab.
   */
  close(): Promise<void>;
  /**
   * Closes the client and deletes everything that it stores on this device.
   * @remarks It closes the clients of all tabs.
   */
  erase(): Promise<void>;
}
