// What an app sees of this package: the options that it gives, the values that it
// gets, and the events that it hears. docs/sdk/javascript.md says how to use them.
import type { Attachment, UploadProgress } from "./attachment-api.js";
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

/** Something that a member may be allowed to do. A conversation can override those from `send` to `leave`, and `pin`. */
export type Permission =
  | "read" | "send" | "attach" | "react" | "edit" | "delete" | "mention_everyone"
  | "add_members" | "invite" | "describe" | "set_metadata" | "set_timer" | "leave" | "delete_any"
  | "remove_members" | "set_roles" | "set_policy" | "freeze" | "silence" | "set_slow_mode" | "set_permissions" | "pin";

/** Something that an older server lacks, or that its operator must turn on. */
export type Feature = "cards" | "controls" | "pins" | "polls" | "threads" | "link_previews";

/** Restrictions on what the members of a conversation can do. */
export interface Controls {
  /** The conversation is read-only. */
  readonly frozen: boolean;
  /** Only the backend can lift the freeze. */
  readonly frozenByBackend: boolean;
  /** Only the backend can change `permissions` and `slowMode`. */
  readonly locked: boolean;
  /** Seconds between two messages of a member; 0 for no limit. Admins are exempt. */
  readonly slowMode: number;
  /** The least role for each permission that is overridden. */
  readonly permissions: Partial<Record<Permission, Role | "nobody">>;
}

/** A change of a conversation's controls. Absent fields stay as they are. */
export interface ControlChange {
  /** Makes the conversation read-only, or lifts that. */
  readonly frozen?: boolean;
  /** Seconds between two messages of a member, up to 3,600; 0 ends slow mode. */
  readonly slowMode?: number;
  /** The least role for each permission to change. `default` removes the override. */
  readonly permissions?: Partial<Record<Permission, Role | "nobody" | "default">>;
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

export type ConnectionStatus = "offline" | "connecting" | "syncing" | "online" | "stopped";

/** Whether the client is connected, and in step with the server. */
export interface Connection {
  readonly status: ConnectionStatus;
  /** While offline: when the next attempt is due, as `Date.now()` counts. */
  readonly retryAt?: number;
  /** Why there is no connection. Unless stopped, the client goes on trying. */
  readonly error?: Failure;
  /** While offline: `pause` has disconnected a client on a host, and no attempt is made until `resume`. */
  readonly paused?: true;
  /** While online: the operator does not let users turn encryption on. */
  readonly cannotEncrypt?: true;
  /** While online: only the application's backend sets display names. */
  readonly cannotSetName?: true;
  /** With `online`: only the app's backend creates conversations. */
  readonly cannotCreate?: true;
  /** While online: for how many milliseconds after sending an author can edit a message. Absent without a limit. */
  readonly editWindow?: number;
  /** While online: the same for deleting a message for everyone. */
  readonly deleteWindow?: number;
}

/**
 * Why something failed. The names of the server's codes are those of
 * docs/reference/protocol.md; the others are this package's own.
 */
export type FailureCode =
  // The server's refusals.
  | "overloaded" | "stopping" | "unavailable" | "disk_full" | "retry_in_order" | "resend_unknown"
  | "not_member" | "not_allowed" | "too_large" | "bad_request" | "number_reused" | "already_exists"
  | "group_full" | "unknown_user" | "unsupported" | "too_late" | "bad_invite" | "blocked" | "no_media" | "over_quota"
  | "bad_token" | "revoked" | "suspended"
  /** The server's moderation hook refused a send or an edit. The message has its reason, as plain text for the user. */
  | "rejected"
  /** The conversation is encrypted, and this client has no `Options.encryption`. */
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
  /** A refusal whose code this package does not know; the message names it. */
  | "refused"
  // The connection's.
  /** There is no connection, or it ended before it was one. */
  | "network"
  /** The answer was lost, with the connection or behind the server: it was done, or not. */
  | "interrupted"
  /** `token` failed, or gave something that is no token. */
  | "token"
  /** The server says that this client is broken or too old. */
  | "protocol"
  /** A newer client goes on with this one's outbox. */
  | "replaced"
  // The device's.
  /** The outbox holds 10,000 drafts or 64 MiB: nothing was stored. */
  | "outbox_full"
  /** The browser gives no more room: nothing was stored. */
  | "store_full"
  /** The store can not be read or written. */
  | "store_broken"
  /** The store is of another user than the token. */
  | "other_user"
  /** The store was erased, here or in another tab. */
  | "erased"
  /** The conversation or the draft is not held here. */
  | "unknown"
  /** The draft was sent, and is gone since the server was restored from a backup or
   * recovered from a power failure. */
  | "restored"
  /** The client was closed. */
  | "closed";

/** A failure as a value; `ParleyError` is the same, thrown. */
export interface Failure {
  readonly code: FailureCode;
  /** For a developer to read, not for users. */
  readonly message: string;
}

/** What a user shows of himself in a conversation, and how far he has read. */
export interface Member {
  readonly user: UserId;
  /** His profile's name; empty if he has none. */
  readonly name: string;
  /** A reference to his picture; empty if he has none. */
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
  /** Of a group or channel; a direct conversation has none, but a `peer`. */
  readonly title: string;
  /** A reference to the picture of a group or channel; empty if it has none. */
  readonly picture: string;
  readonly metadata?: Metadata;
  /** The ID that the app's backend gave it; see `Client.findConversation`. */
  readonly externalId?: string;
  readonly policy: Policy;
  /** Seconds after which messages disappear for everybody that are sent now; 0 for never. */
  readonly timer: number;
  /** Whether it is end-to-end encrypted. Once true, it stays true. */
  readonly encrypted: boolean;
  /** The sequence at which encryption was turned on. Earlier polls take no more votes. */
  readonly encryptedSince?: number;
  /** How many belong to it; of a channel also those who follow it. */
  readonly size: number;
  /** The other one of a direct conversation. Its `user` is empty once that user is erased. */
  readonly peer?: Member;
  /** The last sequence that the device has heard of. */
  readonly last: number;
  readonly version: number;
  readonly changed: Date;
  /** When the newest message came. */
  readonly active: Date;
  /** The user's own role. */
  readonly role: Role;
  /** The user's own watermarks. */
  readonly delivered: number;
  readonly read: number;
  /** It includes encrypted messages that were resent after `read` had passed them, until the next `markRead`. */
  readonly unread: number;
  /** Unread messages that mention the user, up to 100. */
  readonly mentions: number;
  readonly markedUnread: boolean;
  readonly pinned: boolean;
  readonly archived: boolean;
  /** The user takes nothing of the other one. */
  readonly blocked: boolean;
  /** Set while it is muted; a time in the far future is "for ever". */
  readonly mutedUntil?: Date;
  /** The newest message that the user can see, if the device holds it; see `Client.previews`. */
  readonly preview?: Message;
  /** The others, when the device knows all of them: always in a direct
   * conversation, in a group after `Client.members` or a message of one's own. */
  readonly members?: readonly Member[];
  /** The user belongs no longer; what is held stays readable. */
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
}

/** What a message of kind `system` tells. */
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

/** One emoji, and who answered a message with it. */
export interface Reaction {
  readonly emoji: string;
  readonly count: number;
  /** The user himself is among them. */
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
  /** Who sent it; empty for a user who was erased. */
  readonly from: UserId;
  /** By the server's clock. For showing, never for order: that is `seq`. */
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
  /** Members who are told of it though they muted the conversation. */
  readonly mentions: readonly UserId[];
  /** The files that it shows; `Client.url` says where they are. */
  readonly media: readonly MediaId[];
  readonly metadata?: Metadata;
  /** When it was sent elsewhere, if it was brought here. */
  readonly importedAt?: Date;
  /** Set when its body is not the first one; `Client.edits` has all. */
  readonly editedAt?: Date;
  /** True for a streamed reply that is not finished. While the conversation is watched, `text` grows with each `amended` event. */
  readonly streaming?: boolean;
  /** For everyone: only its place is left, without text, data or media. */
  readonly deleted: boolean;
  readonly reactions: readonly Reaction[];
  /** With `number`, what the sender's device named it. */
  readonly stream: bigint;
  readonly number: number;
  /** Whether the user himself sent it, from whatever device. */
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
}

/** Sequences that are there, and have nothing to show to this user. */
export interface Withheld {
  readonly type: "withheld";
  readonly conversation: ConversationId;
  readonly from: number;
  readonly to: number;
  /** In a timeline: these are encrypted messages from before this device joined. */
  readonly unavailable?: boolean;
}

export type Item = Message | Withheld;

/** Sequences from..to, both among them. */
export interface Range {
  readonly from: number;
  readonly to: number;
}

/** What a message may have besides its body. */
export interface Extras {
  /** The sequence of the message that it answers. */
  readonly replyTo?: number;
  readonly forwarded?: boolean;
  /** Up to 50 members, who are told though they muted it. */
  readonly mentions?: readonly UserId[];
  /** Up to 10 files that `Client.upload` has put there. */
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
  /** The text is Markdown. Older apps and servers treat it as ordinary text. */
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
  /** Turns on end-to-end encryption, also if the conversation exists. Needs `Options.encryption`. */
  readonly encrypted?: boolean;
  /** Lets members who join a group later read its earlier messages. */
  readonly openHistory?: boolean;
}

/** A message on its way. */
export interface Draft extends Extras {
  /** Names it for ever, in all tabs. */
  readonly id: string;
  readonly conversation: ConversationId;
  readonly kind: Kind;
  readonly text?: string;
  readonly data?: Uint8Array;
  /**
   * - `queued`: durable on this device;
   * - `sent`: durable at the server, as message `seq`;
   * - `failed`: refused for good, see `error`; `resend` and `discard` end that.
   */
  readonly status: "queued" | "sent" | "failed";
  readonly seq?: number;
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
  /** Set until its files are uploaded. Meanwhile `discard` cancels it. */
  readonly upload?: UploadProgress;
  /** Set if it is a poll. */
  readonly poll?: Poll;
  /** The preview of a link in its text. */
  readonly link?: LinkPreview;
  /** The root of its thread, if it is a reply there. */
  readonly thread?: number;
  /** It is shown and unread only in its thread. */
  readonly threadOnly?: boolean;
}

/** What to send: a text, or bytes of another kind. */
export type Body = string | { readonly kind: DataKind; readonly data: Uint8Array };

/** A body that a message has had. */
export interface Edit {
  readonly at: Date;
  readonly text?: string;
  readonly data?: Uint8Array;
}

/** A code by which strangers join a group, or follow a channel. */
export interface Invitation {
  readonly code: string;
  readonly expires?: Date;
  /** How many may still come by it; not set for any number. */
  readonly left?: number;
  readonly by: UserId;
}

/** What a code leads to. */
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
  /** The archived ones, and no others. */
  readonly archived?: boolean;
  /** `next` of the page before. */
  readonly after?: string;
  /** How many, without the pinned ones; at most 100, which is the default. */
  readonly limit?: number;
}

/** A page of the list, the newest messages first. Of a long text `preview` has the beginning,
 * and of other kinds no data. */
export interface ListPage {
  /** On the first page. */
  readonly pinned: readonly Conversation[];
  readonly conversations: readonly Conversation[];
  /** There is another page. */
  readonly next?: string;
}

/** What waits in all conversations but those that are muted or archived. */
export interface Badge {
  readonly unread: number;
  /** With unread messages, or marked as unread. */
  readonly conversations: number;
  /** Those count in any conversation. */
  readonly mentions: number;
  /** Followed threads with unread replies. Absent if there are none. */
  readonly threads?: number;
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

/** What the device holds of a range. */
export interface Held {
  readonly items: readonly Item[];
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

/** A stretch of a conversation without a gap. */
export interface Page {
  readonly items: readonly Item[];
  /** Every sequence of from..to is in `items`; `to` below `from` means none is. */
  readonly from: number;
  readonly to: number;
  /** There is more in front of it, or behind it. */
  readonly before: boolean;
  readonly after: boolean;
  /** The server could not be asked, so this is only what the device holds next to
   * the place asked for. Ask again when the connection is back. */
  readonly partial: boolean;
}

export interface Presence {
  readonly user: UserId;
  readonly online: boolean;
  /** While he is not online, where it is known. */
  readonly lastSeen?: Date;
  /** He does not show it. */
  readonly hidden: boolean;
}

/** Who may see whether a user is online: those who share a conversation with him, all, or nobody. */
export type Audience = "shared" | "everybody" | "nobody";

export interface Profile {
  readonly user: UserId;
  readonly name: string;
  readonly picture: string;
  /** In the user's own. */
  readonly lastSeenTo?: Audience;
  /** In the user's own: in direct conversations nobody sees what he has read, nor he what they have. */
  readonly hideReads?: boolean;
  /** In the user's own: what the application's backend has set. */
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
  /** It is this one. */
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
  readonly registered?: { readonly provider: PushProvider; readonly address: string; readonly hidePreview: boolean; readonly dataOnly?: true };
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
  /** The user's unread messages in all conversations. */
  readonly badge: number;
  readonly title?: string;
  readonly body?: string;
  /** The author of the newest message. */
  readonly from?: UserId;
  /** Their display name, or else their user name. */
  readonly from_name?: string;
  /** Unread messages in this conversation. */
  readonly unread?: number;
  readonly mention?: boolean;
  /** The root of the thread to open, if the message is only there. */
  readonly thread?: number;
}

/** This device's push address. In a browser, `@parleychat/client/web-push` manages it. */
export interface PushApi {
  /** Registers an address in place of the previous one. Call it at every start. Rejects with
   * `unsupported` if the server is not configured for the provider. */
  set(address: PushAddress): Promise<void>;
  /** Stops notifications to this device. Call it before `erase` when the user signs out. */
  remove(): Promise<void>;
  settings(): Promise<PushSettings>;
}

/** The events of a client, and what each says. */
export interface Events {
  /** The connection changed; see `Client.connection`. */
  connection: { readonly type: "connection"; readonly connection: Connection };
  /** The list shows something new of a conversation: `Client.conversation` has it. */
  conversation: { readonly type: "conversation"; readonly id: ConversationId };
  /** The next messages of a conversation, in order. They follow those of the last
   * event of this conversation without a gap, but for `hole`, which `history` reads. */
  messages: { readonly type: "messages"; readonly id: ConversationId; readonly items: readonly Item[]; readonly hole?: Range };
  /** Messages that were told before are different now: edited, deleted, reacted to; or
   * `withheld`, since the user deleted them for himself or they have disappeared. Where `again` is set, more of that
   * range may be different: read again what you show of it. */
  amended: { readonly type: "amended"; readonly id: ConversationId; readonly items: readonly Item[]; readonly again?: Range };
  /** A draft is new, was sent, has failed, or was discarded (`draft.status` is the
   * last one then). */
  draft: { readonly type: "draft"; readonly id: ConversationId; readonly draft: Draft; readonly discarded: boolean };
  presence: { readonly type: "presence"; readonly presence: Presence };
  /** Somebody writes, or has stopped. It ends by itself 6 seconds after the last. */
  typing: { readonly type: "typing"; readonly id: ConversationId; readonly user: UserId; readonly active: boolean };
  profile: { readonly type: "profile"; readonly profile: Profile };
  /** The status or a safety number of an encrypted conversation changed: read it again from `Client.encryption`. */
  encryption: { readonly type: "encryption"; readonly id: ConversationId };
  /** A conversation is no longer there for this user. */
  gone: { readonly type: "gone"; readonly id: ConversationId };
  /** The server was restored from a backup: messages from a sequence on are not
   * what was shown. What stands there now comes as `messages`; what this device had
   * sent and is lost comes back as failed drafts. */
  restored: { readonly type: "restored"; readonly id: ConversationId; readonly from: number };
  /** Something that the user should know, and the client goes on: the store was
   * cleared by somebody and is written anew (`store_broken`), or is full
   * (`store_full`), so that what was to be sent was not taken; or a queued edit or reaction was refused. */
  trouble: { readonly type: "trouble"; readonly error: Failure };
  /** This tab leads, or another does now. */
  leader: { readonly type: "leader"; readonly leader: boolean };
  /** The client gave up, and says why; it is of no further use. */
  stopped: { readonly type: "stopped"; readonly error: Failure };
}

export type EventName = keyof Events;
export type AnyEvent = Events[EventName];
/** An event about one conversation, as `Client.subscribe` delivers it. */
export type ConversationEvent = Extract<AnyEvent, { readonly id: ConversationId }>;

/** What a WebSocket must be able to do: that of browsers, of Node 22, or of `ws`. */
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
   * given again. */
  token: () => Promise<string> | string;
  /** How this device is named to its user. Default: what can be told of the
   * browser and its system. */
  device?: { readonly name?: string; readonly platform?: string };
  /** The token claim that holds the user ID, if the server runs with `--subject-claim`. Default "sub". */
  subjectClaim?: string;
  /** Makes another device of this one, which keeps the outbox. It is for a user who has
   * logged in again after `revoked`: the device that was shut out stays out. */
  newDevice?: boolean;
  /** Default `proto`; `json` is for looking at. */
  subprotocol?: "proto" | "json";
  /** Keeps the outbox and what the device holds. Default: IndexedDB in a browser,
   * shared by its tabs; memory elsewhere, and where a browser has no IndexedDB or
   * no locks. */
  store?: import("./store.js").Store;
  /** Default `globalThis.WebSocket`. Node 20 has none: give it that of `ws`. */
  webSocket?: WebSocketConstructor;
  /** How many messages the device keeps; past them the oldest of the conversations
   * looked at longest ago are dropped, and read again when they are wanted.
   * Default 100,000. */
  messagesMax?: number;
  /** How many messages of a conversation are read after an absence so that events go on
   * without a hole. After more, the newest page comes, and a hole. Default 1,000. */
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
  /** The user, as the token names him. */
  readonly user: UserId;
  /** This device's id. */
  readonly device: DeviceId;
  readonly connection: Connection;
  /** How many bytes of UTF-8 a text may have, as the server said last; its default before. */
  readonly bodyMax: number;
  /** Whether this tab holds the session that all tabs of the browser share. */
  readonly leader: boolean;
  /** Whether what is held survives the page: false with a memory store. */
  readonly durable: boolean;
  /** Where this device receives notifications while the app is closed. */
  readonly push: PushApi;
  /** The status and safety numbers of encrypted conversations. */
  readonly encryption: EncryptionApi;

  /** All conversations: the pinned ones, then the others, the newest messages first; the
   * archived ones are among them. The array is the same one until something changes. */
  conversations(): readonly Conversation[];
  conversation(id: ConversationId): Conversation | undefined;
  /** Has the device hold the last message of each of these, so that `preview` is
   * set; `conversation` events follow. For rows that come into view; the newest 50
   * are read unasked. Nothing is thrown. */
  previews(ids: readonly ConversationId[]): void;

  /** Puts a message into the outbox; resolves when it is durable there, connected or
   * not. Rejects with `outbox_full`, `too_large` or `store_full`: then nothing was
   * stored. */
  send(id: ConversationId, body: Body, extras?: SendOptions): Promise<Draft>;
  /** The drafts of a conversation that are queued, failed, or just sent and not yet
   * among its messages; the oldest first. */
  drafts(id: ConversationId): readonly Draft[];
  /** Puts a failed draft into the outbox anew, and resolves with what took its place. */
  resend(draft: Draft | string): Promise<Draft>;
  /** Forgets a failed draft, or cancels one whose files are not uploaded yet. */
  discard(draft: Draft | string): Promise<void>;

  /** What the device holds of a range, without asking the server. `to` is by default the
   * last, `from` 1; of more than 1,000 sequences it looks at the last. */
  messages(id: ConversationId, range?: Partial<Range>): Promise<Held>;
  /** Returns a page of messages, and fetches those that the device lacks. It can be called right after `open`.
   * Rejects with "unknown" if the user is not a member, or if the device has never seen the conversation and is offline. */
  history(id: ConversationId, query?: HistoryQuery): Promise<Page>;

  // What changes messages resolves when the server has stored it; `amended` follows, here
  // and on all devices. Who may do it, and how long, is the server's to say: it refuses with
  // `not_allowed` or `too_late`.
  // With IndexedDB or SQLite and no connection, `edit` and `react` resolve once they are queued on the device.

  /** Gives one of the user's own messages another body: a text, or the data of another kind. */
  edit(id: ConversationId, seq: number, body: string | Uint8Array, options?: EditOptions): Promise<void>;
  /** All bodies that a message has had, the first one first. */
  edits(id: ConversationId, seq: number): Promise<readonly Edit[]>;
  /** Deletes messages for everyone: one's own, or as an admin those of others. */
  deleteForEveryone(id: ConversationId, seqs: readonly number[]): Promise<void>;
  /** Deletes messages for the user alone, on all his devices: some, or a range. He must have
   * read them. */
  deleteForMe(id: ConversationId, which: readonly number[] | Range): Promise<void>;
  /** Answers a message with an emoji, in place of the one before; an empty one takes it back. */
  react(id: ConversationId, seq: number, emoji: string): Promise<void>;
  /** Tells the operator of up to 20 messages. `quotes` discloses the text of encrypted ones: one for each sequence, empty for none. */
  report(id: ConversationId, seqs: readonly number[], reason: string, quotes?: readonly string[]): Promise<void>;

  /** Puts a file where members of the conversation can get it, and resolves with what names
   * it in `Extras.media`. It needs a connection, and is not tried again by itself. */
  upload(id: ConversationId, file: Blob | Uint8Array, options?: UploadOptions): Promise<MediaId>;
  /** Where a file is that a message of the conversation shows: for `src` and `href`. It is
   * good for a while; ask again when you show it again. With `name`, a download is saved under that name.
   * An encrypted file is downloaded and decrypted, and gets a `blob:` URL: name it with a link's `download` attribute. */
  url(id: ConversationId, media: MediaId, name?: string): Promise<string>;
  /** Uploads a profile picture, and resolves with the `media:` reference to pass to `setProfile`. */
  uploadPicture(file: Blob | Uint8Array, options?: UploadOptions): Promise<string>;
  /** Resolves a `media:` reference to a temporary URL. Any other `picture` is returned unchanged and unchecked. */
  pictureUrl(picture: string): Promise<string>;

  /** Says that the user has seen everything up to `seq` (default: all). Works offline. */
  markRead(id: ConversationId, seq?: number): Promise<void>;
  /** Mutes on all devices of the user; `null` ends it. */
  mute(id: ConversationId, until: Date | null): Promise<void>;
  /** Calls of this and `markRead` take effect in order. Overlapping calls for one conversation resolve or reject together. */
  markUnread(id: ConversationId, unread: boolean): Promise<void>;
  archive(id: ConversationId, archived: boolean): Promise<void>;
  pin(id: ConversationId, pinned: boolean): Promise<void>;
  /** Takes nothing of a user any more, in the direct conversation with him, or again. He does
   * not learn of it. What he sent meanwhile stays away. */
  block(user: UserId, blocked: boolean): Promise<Conversation>;

  /** A page of the list as the server has it, with previews: also of conversations of which
   * the device holds no message. */
  list(query?: ListQuery): Promise<ListPage>;
  badge(): Promise<Badge>;

  createDirect(user: UserId, options?: Pick<CreateOptions, "metadata" | "encrypted">): Promise<Conversation>;
  createGroup(title: string, users: readonly UserId[], options?: CreateOptions): Promise<Conversation>;
  /** Makes a channel: its staff sends, and whoever follows it reads. */
  createChannel(title: string, options?: Omit<CreateOptions, "encrypted">): Promise<Conversation>;
  /** Finds the user's conversation with this external ID, on the device or else on the server. */
  findConversation(externalId: string): Promise<Conversation | undefined>;
  rename(id: ConversationId, title: string): Promise<void>;
  /** What a group or channel says of itself. */
  description(id: ConversationId): Promise<string>;
  /** `metadata` replaces the whole object, and `null` removes it. `encrypted` turns on end-to-end
   * encryption permanently, in a direct conversation or a group. */
  describe(id: ConversationId, change: { readonly description?: string; readonly picture?: string; readonly metadata?: Metadata | null; readonly encrypted?: true }): Promise<void>;
  /** Sets what a group allows; what is not named stays. */
  govern(id: ConversationId, policy: Partial<Policy>): Promise<void>;
  /** Has messages that are sent from now on disappear for everybody after so many seconds: an
   * hour at least and a year at most, or 0 for never. */
  setTimer(id: ConversationId, seconds: number): Promise<void>;
  /** With `shareHistory`, the new members can read the earlier messages, except encrypted ones.
   * That needs an admin who can read all of them. */
  addMembers(id: ConversationId, users: readonly UserId[], options?: { readonly shareHistory?: boolean }): Promise<void>;
  removeMembers(id: ConversationId, users: readonly UserId[]): Promise<void>;
  leave(id: ConversationId): Promise<void>;
  setRole(id: ConversationId, user: UserId, role: Exclude<Role, "none">): Promise<void>;
  /** Asks who belongs, the user himself among them. */
  members(id: ConversationId): Promise<readonly Member[]>;

  /** Makes a code by which strangers join: for a while, for so many, or without a limit. */
  invite(id: ConversationId, limits?: { readonly expires?: Date; readonly uses?: number }): Promise<Invitation>;
  invitations(id: ConversationId): Promise<readonly Invitation[]>;
  takeBackInvitation(code: string): Promise<void>;
  /** Where a code leads to, before the user joins. */
  lookAtInvitation(code: string): Promise<Invited>;
  join(code: string): Promise<Conversation>;

  presence(users: readonly UserId[]): Promise<readonly Presence[]>;
  /** Names the conversations open in this tab, in place of those before; presence and
   * typing of their members follow as events. The tabs' sets are joined, at most 8. */
  watch(ids: readonly ConversationId[]): void;
  /** Says that the user writes (call it at each key), or has stopped. */
  typing(id: ConversationId, active: boolean): void;

  devices(): Promise<readonly Device[]>;
  revoke(device: DeviceId): Promise<void>;
  /** Profiles of users, from memory where they are known. */
  profiles(users: readonly UserId[]): Promise<readonly Profile[]>;
  /** Finds users by display name, best match first: 20 by default and at most 50. Rejects with
   * `unsupported` unless the server runs with `--user-search`. */
  searchUsers(query: string, limit?: number): Promise<readonly Profile[]>;
  setProfile(change: { readonly name?: string; readonly picture?: string; readonly lastSeenTo?: Audience; readonly hideReads?: boolean }): Promise<Profile>;

  /** Calls `listener` at each event of a name; returns what ends that. */
  on<N extends EventName>(name: N, listener: (event: Events[N]) => void): () => void;
  /** All events from now on. One that is slow loses nothing: what it has not taken is merged. */
  events(): AsyncIterableIterator<AnyEvent>;

  /** Tries to connect at once, while it waits for `retryAt`; for a "try now" button. */
  reconnect(): void;
  /** Ends the session in this tab; what was not sent is sent after the next `open`. */
  close(): Promise<void>;
  /** Closes in all tabs, and deletes what the device holds: for logging out. */
  erase(): Promise<void>;
}
