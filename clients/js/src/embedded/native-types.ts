// The values of NativeApi that differ from those of the TypeScript API. Their comments reach Kotlin and Swift.
import type * as api from "../api.js";
import type { AnyEvent, Conversation as Source, ConversationId, FailureCode, PushAddress as AnyAddress, Range, Tick } from "../api.js";
import type { FileDetails } from "../attachment-api.js";
import type { Client } from "../client.js";
import type { FailureReason } from "../encryption-api.js";
import type { HostClient, HostOptions } from "../host/host.js";
import type { LinkPreview } from "../link-api.js";
import type { SearchHit as Hit, SearchOptions as Options, SearchResult as Result } from "../search-api.js";
import type { UnreadThread } from "../thread-api.js";

/** The JSON text of an object. */
export type JsonText = string & { readonly json: true };

/** The options for opening a client. */
export interface OpenOptions extends Omit<HostOptions, "token" | "device" | "encryption" | "paused" | "fetchLink"> {
  /** The name in the user's list of devices. */
  readonly deviceName?: string;
  /** The platform in the user's list of devices, such as android or ios. */
  readonly platform?: string;
  /** Whether the client has end-to-end encryption. Default: on where the platform supports it. */
  readonly encryption?: boolean;
  /** Resends encrypted messages to a member's unverified device without asking the user. */
  readonly resendToUnverified?: boolean;
  /** Opens the client as after `pause`, without a connection until `resume`. Default: only on Android, in the background. */
  readonly paused?: boolean;
}

/** The properties of a client. */
export type ClientState = Pick<HostClient, "user" | "device" | "connection" | "bodyMax" | "restored">;

/** Why a call failed. */
export interface CallError {
  readonly code: FailureCode | "internal";
  /** For developers, not for users. */
  readonly message: string;
  /** The cause of a failure about codes, archives or logging out. */
  readonly reason?: FailureReason;
  /** How long the server asks the client to wait before it tries again. */
  readonly retryAfter?: number;
}

/** Sequences whose messages have the same tick. */
export interface TickRange extends Range {
  readonly tick: Tick;
}

/** A snapshot of a conversation, as a list shows it. */
export interface Conversation extends Omit<
  Source,
  | "tick"
  | "firstUnseen"
  | "backendOwned"
  | "controls"
  | "may"
  | "silencedUntil"
  | "pinnedMessages"
  | "unreadThreads"
  | "encryptedSince"
  | "totalUnread"
  | "removed"
  | "lastReaction"
  | "call"
  | "nextSendAt"
> {
  /** How far the user's own messages have come, for every sequence from 1 to `last`, in order. */
  readonly ticks: readonly TickRange[];
  // Kotlin matches a constructor's arguments by position, so fields that are newer than `ticks` must follow it.
  /** The first of the resent messages that count in `unread` although `read` has passed them. Open the conversation there. */
  readonly firstUnseen?: number;
  /** The app's backend created it for itself, so no member needs to own it. */
  readonly backendOwned?: boolean;
  /** Absent if none is set. */
  readonly controls?: Controls;
  /** What the user may do now, including the effects of a freeze or a silence. Absent if the server is too old to say. */
  readonly may?: readonly api.Permission[];
  /** Set while the user is silenced. */
  readonly silencedUntil?: Date;
  /** The sequences of the pinned messages, the latest pin first. Absent if there are none. */
  readonly pinnedMessages?: readonly number[];
  /** The followed threads with unread replies, which do not count in `unread`. Absent if there are none. */
  readonly unreadThreads?: readonly UnreadThread[];
  /** The sequence at which encryption was turned on. Earlier polls take no more votes. */
  readonly encryptedSince?: number;
  /** The number for a badge: `unread` and the replies of `unreadThreads`, without the messages of blocked users. */
  readonly totalUnread?: number;
  /** Set with `left` if another user or the backend has removed or banned a channel's follower. */
  readonly removed?: boolean;
  /** Someone's reaction to a message of the user, until the next message arrives. It is set only if this device held the message before. */
  readonly lastReaction?: api.ReceivedReaction;
  /** The sequence of the open voice or video call. Absent if there is none. */
  readonly call?: number;
  /** In slow mode: when the server takes the user's next message, by this device's clock. It can be in the past. */
  readonly nextSendAt?: Date;
}

/** The least role that has a permission. In a change, `default` removes the override. */
export type LeastRole = "member" | "admin" | "owner" | "nobody" | "default";

/** The least role for each permission that a conversation overrides. */
export interface PermissionOverrides {
  readonly send?: LeastRole;
  readonly attach?: LeastRole;
  readonly react?: LeastRole;
  readonly edit?: LeastRole;
  readonly delete?: LeastRole;
  readonly mention_everyone?: LeastRole;
  readonly add_members?: LeastRole;
  readonly invite?: LeastRole;
  readonly describe?: LeastRole;
  readonly set_metadata?: LeastRole;
  readonly set_timer?: LeastRole;
  readonly leave?: LeastRole;
  readonly pin?: LeastRole;
  readonly thread?: LeastRole;
  readonly poll?: LeastRole;
  readonly call?: LeastRole;
}

/** Restrictions on what the members of a conversation can do. */
export interface Controls extends Omit<api.Controls, "permissions" | "followThreads" | "public" | "maxLength" | "joinedBefore"> {
  readonly permissions: PermissionOverrides;
  /** Every member follows each thread, as in a small group. Only the backend sets it. */
  readonly followThreads?: boolean;
  /** Any user can follow the channel without an invitation, and read its history. */
  readonly public?: boolean;
  /** The most characters (code points) in a text or caption of a channel's follower. */
  readonly maxLength?: number;
  /** Only those followers of a channel can write who first joined before this time. */
  readonly joinedBefore?: Date;
}

/** Changes to a conversation's controls. Absent values stay as they are. */
export interface ControlChange extends Omit<api.ControlChange, "permissions" | "public" | "maxLength" | "joinedBefore"> {
  /** The least role for each permission to change. Absent values stay as they are. */
  readonly permissions?: Partial<PermissionOverrides>;
  /** Lets any user follow a channel and read its whole history, or ends that. It needs the feature `owner_rooms`. */
  readonly public?: boolean;
  /** Limits the texts of a channel's followers, to at most 65,535 characters. Zero ends that. It needs the feature `room_limits`. */
  readonly maxLength?: number;
  /** Lets only followers write who first joined before this time. The start of 1970 ends that. It needs the feature `room_limits`. */
  readonly joinedBefore?: Date;
}

/** What an edit does with the message's card. By default the card stays. */
export interface EditOptions extends Omit<api.EditOptions, "card"> {
  /** Replaces the card. By default the card stays. */
  readonly card?: api.Card;
  /** Removes the card. */
  readonly removeCard?: boolean;
}

/** A fetched link. */
export interface LinkCard {
  /** Pass it to `send`, with a text that contains the URL. */
  readonly card?: api.Card;
  /** What readers will see. */
  readonly preview: LinkPreview;
}

/** The difference between two states of the list of conversations. */
export interface ConversationChanges {
  /** The conversations that are new or different. At first, all of them. */
  readonly changed: readonly Source[];
  /** The IDs of all conversations, in the order of the list. */
  readonly order: readonly ConversationId[];
}

/** Something that happened in a client. */
export type Event = Exclude<AnyEvent, { type: "leader" }>;

/** How far an upload or a download has come, in bytes. */
export interface FileProgress {
  readonly done: number;
  /** 0 if it is unknown. */
  readonly size: number;
}

/** One of the files of a message. */
export interface OutgoingFile extends FileDetails {
  readonly path: string;
}

/** Changes to a conversation. Absent values stay as they are. */
export interface DescriptionChange extends Omit<Parameters<Client["describe"]>[1], "metadata"> {
  /** Replaces all metadata. */
  readonly metadata?: NonNullable<Source["metadata"]>;
  /** Removes the metadata. */
  readonly removeMetadata?: boolean;
}

/** Where a device receives notifications. */
export interface PushAddress extends Omit<AnyAddress, "provider"> {
  readonly provider: Exclude<AnyAddress["provider"], "web">;
}

/** Where a search continues. The client remembers the 64 that were used last. */
export interface SearchCursor {
  /** Has no meaning outside the client that returned it. */
  readonly token: string;
}

/** The filters of a search. */
export interface SearchOptions extends Omit<Options, "cursor" | "signal" | "kinds" | "eager"> {
  /** From the previous result for the same query and options. */
  readonly cursor?: SearchCursor;
  // These follow the released options, whose positions Kotlin callers can rely on.
  /** Only messages that are of one of these kinds, or have such a file. With this or `kind`, the query may be empty. */
  readonly kinds?: readonly api.Kind[];
  /** Returns as soon as there are hits, so a result can be short before the end. */
  readonly eager?: boolean;
}

/** A part of a text, in UTF-16 code units. */
export interface MatchRange {
  readonly start: number;
  /** The first unit after it. */
  readonly end: number;
}

/** A message that matches. */
export interface SearchHit extends Omit<Hit, "ranges"> {
  /** The matches in `text`, in order. */
  readonly ranges: readonly MatchRange[];
}

/** One page of a search. */
export interface SearchResult extends Omit<Result, "hits" | "cursor"> {
  /** Newest first. Across conversations, a later page can have newer hits. No message comes twice. */
  readonly hits: readonly SearchHit[];
  /** Set if there may be more hits. */
  readonly cursor?: SearchCursor;
}
