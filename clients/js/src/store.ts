// What a device must not lose: its outbox, and what it holds of its conversations.
// Everything here is plain: it can be put into IndexedDB, or posted to another tab.
import type { Controls } from "./api.js";

/** `joinedBefore` is in microseconds, because not every store can hold a date. */
export type ControlsRecord = Omit<Controls, "joinedBefore"> & { readonly joinedBefore?: number };

/** Sequences from..to, both among them. */
export type Span = readonly [from: number, to: number];

/** What a message may have besides its body. Files are named in hexadecimal digits. */
export interface ExtrasRecord {
  readonly replyTo?: number;
  readonly forwarded?: boolean;
  /** It is the placeholder of a streamed reply that is not finished. */
  readonly streaming?: boolean;
  readonly mentions?: readonly string[];
  readonly media?: readonly string[];
  /** A JSON object, as text. */
  metadata?: string | undefined;
  /** A JSON object with a type, as text. */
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

/** The sum of a message's annotations of one type. Values are in hexadecimal digits. */
export interface AnnotationRecord {
  /** Of a type that all members share. */
  readonly value: string;
  /** The user's own value, and how many users have one. */
  readonly mine: string;
  readonly count: number;
  readonly tallies: readonly { readonly count: number; readonly users: readonly string[] }[];
  /** This device cannot decrypt some values. */
  readonly incomplete: boolean;
}

/** A message's annotations, by the wire's number of their type. */
export type Annotations = { readonly [type: number]: AnnotationRecord };

/** The replies of a thread that the user can read. */
export interface SummaryRecord {
  readonly replies: number;
  readonly last: number;
  readonly lastAt: number;
  readonly authors: readonly string[];
  readonly following: boolean;
}

/** What a new reply adds to a summary of `user`. With `follows`, they wrote it or are mentioned. */
export interface ReplyRecord {
  readonly seq: number;
  readonly from: string;
  readonly at: number;
  readonly user: string;
  readonly follows: boolean;
  /** Whether the conversation is direct. */
  readonly direct: boolean;
}

/** A message as it is kept. Times are microseconds since 1970, kinds and roles the numbers of the wire. */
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
  readonly event?: { readonly type: number; readonly users: readonly string[]; readonly role: number; readonly title: string; readonly policy?: PolicyRecord | undefined; readonly timer?: number; readonly byOperator?: boolean; readonly seq?: number };
  readonly stream: bigint;
  readonly number: number;
  /** When it was sent elsewhere, if it was brought here. */
  readonly imported?: number;
  readonly notice?: boolean;
  readonly silent?: boolean;

  /** The version with which it was changed last, 0 if it never was; and what it is since. */
  readonly amended: number;
  readonly editedAt?: number;
  readonly deleted?: boolean;
  readonly moderated?: boolean;
  readonly reactions?: readonly ReactionRecord[];
  readonly failed?: boolean;
  readonly annotations?: Annotations | undefined;
  /** Of a thread's root. Unlike annotations, it outlasts the message's deletion. */
  readonly summary?: SummaryRecord | undefined;
  /** The server's `threadOnly`, which decides where it is unread, if the encrypted content disagrees. */
  readonly uncounted?: boolean;
}

/** What was changed about a message, as it is since. */
export interface AmendmentRecord {
  readonly conversation: string;
  readonly seq: number;
  readonly version: number;
  readonly editedAt: number;
  readonly deleted: boolean;
  readonly moderated?: boolean;
  /** The newest body, of a message that was edited; in news only with the edit itself. Without a card, it removes the card. */
  readonly body?: { readonly text: string; readonly data: Uint8Array; readonly card?: string; readonly failed?: boolean } | undefined;
  readonly reactions: readonly ReactionRecord[];
  /** In news, which are the same for all users: with what this one answers now; undefined
   * where he has not changed that. */
  readonly news?: { readonly mine: string | undefined } | undefined;
  /** All that the message has now. A push has the user's own value only for the type `own`. */
  readonly annotations?: Annotations | undefined;
  readonly own?: number;
  /** Never in a push. */
  readonly summary?: SummaryRecord;
  /** If set, the message has a new reply, and nothing else has changed. */
  readonly reply?: ReplyRecord;
  /** If set, `reactions` has the latest counts in a room, and nothing else has changed. */
  readonly totals?: boolean;
}

export interface MemberRecord {
  user: string;
  name: string;
  picture: string;
  /** 0 for one who is no member any longer. */
  role: number;
  delivered: number;
  read: number;
  service?: boolean;
  silencedUntil?: number;
}

/** What a device knows of a conversation besides its messages. */
export interface ConversationRecord {
  /** When the app last used it, in milliseconds since 1970. It is stored with the next change. */
  viewedAt?: number;
  readonly id: string;
  kind: number;
  title: string;
  picture: string;
  policy: PolicyRecord | undefined;
  /** Not there in records of before there were timers. */
  timer?: number;
  /** Older messages may have a timer, whatever `timer` is now. */
  hadTimer?: boolean;
  /** Messages in this range were removed by the device's clock, and the server has not confirmed that. */
  lapsed?: Span | undefined;
  /** The app's JSON object as text, and its ID for the conversation. Empty or absent if there is none. */
  metadata?: string;
  externalId?: string;
  /** The lowest sequence at which encryption was seen to start, and the length of the group log. 0 or absent if unencrypted. */
  encryptedSince?: number;
  groupEntries?: number;
  /** The messages after this sequence came through the encryption layer. */
  screened?: number;
  /** The oldest message that was then stored or changed by a client without that layer. It and all later ones are read again. */
  unscreened?: number | undefined;
  backendOwned?: boolean;
  /** With `left`: it was not the user's choice. */
  removed?: boolean | undefined;
  /** This device has joined the room only for a visit. */
  visiting?: boolean | undefined;
  controls?: ControlsRecord | undefined;
  /** The pinned messages, including those that the user has hidden. */
  pinnedMessages?: readonly number[];
  /** The message of the open call, or 0. */
  call?: number;
  /** The deleted cards of calls that this device has hidden, and the server has not yet. */
  spareCards?: readonly number[];
  /** The unread threads of the newest state, and the marks of threads that the server has not confirmed. */
  threads?: readonly { readonly root: number; readonly first: number; readonly last: number; readonly unread: number; readonly mentions?: number }[];
  threadMarks?: readonly { readonly thread: number; readonly read: number }[];
  /** The mark that set `read` leaves threads unread. */
  timelineOnly?: boolean;
  /** The device has seen a thread here. */
  threaded?: boolean;
  /** Ranges that have only replies to these roots. A collapsed timeline passes them without holding them. */
  replyRuns?: readonly { readonly from: number; readonly to: number; readonly roots: readonly number[] }[];
  /** The newest reaction to a message of the user, and the conversation's last sequence when it arrived. */
  reaction?: { readonly seq: number; readonly user: string; readonly emoji: string; readonly last: number };
  /** What the user may do, as the wire's bit set. 0 or absent if no server has said. */
  may?: number;
  /** When the user's silence ends, and what replaces `may` then. */
  silence?: { readonly until: number; readonly mayAfter: number } | undefined;
  /** In slow mode: the user's newest message, and when they may send the next, in milliseconds of this device's clock. */
  slow?: { readonly seq: number; readonly until: number } | undefined;
  /** Preferences that were set without a connection. They replace the server's until it has them. */
  preferred?: { readonly muteUntil?: number; readonly archive?: boolean; readonly pin?: boolean; readonly markUnread?: boolean } | undefined;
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

  /** The last sequence heard of, what is held, and the end of what was told. */
  last: number;
  held: Span[];
  tail: number;

  /** The user's own watermarks, and those of them that the server has confirmed. */
  delivered: number;
  read: number;
  confirmedDelivered: number;
  confirmedRead: number;

  /** The others, by name; whether all of them are known; what all of them have. */
  members: MemberRecord[];
  membersKnown: boolean;
  tickDelivered: number;
  tickRead: number;
  /** In an encrypted conversation, ticks are shown only for the messages that all members have confirmed. `read` limits `tickRead`. */
  confirmed?: { readonly upTo: number; readonly except: readonly Span[]; readonly read?: number } | undefined;
  /** Encrypted messages that arrived after the read mark had passed their placeholders. They count as unread. */
  unseen?: readonly Span[] | undefined;
  /** The thread-only replies of that kind, which count in their threads; and the highest mark that this device has set in any thread. */
  unseenReplies?: readonly UnseenReply[] | undefined;
  threadRead?: number;

  /** The counts from which unread follows, as of the sequence `counted`. */
  ordinal: number;
  readOrdinal: number;
  own: number;
  ownAtRead: number;
  counted: number;

  /** How many messages of others behind the read mark were deleted, and how many mention
   * the user; of which state, and up to which change and sequence; and what came since. */
  gone: number;
  mentions: number;
  tallied: { version: number; amended: number; last: number };
  since: TallyRecord[];
  /** The unread messages of blocked users, as of the same state. */
  unreadBlocked?: number;

  /** The version with which a message was changed last, as far as it was heard; that up to
   * which it is known of all that is held; and what the user has deleted for himself, or has expired. */
  amended: number;
  known: number;
  hidden: Span[];

  /** The part of `held` that the user could not read when the last sequence was `at` or later. */
  withheld?: { readonly spans: readonly Span[]; readonly at: number } | undefined;

  /** Of the newest state, and of the store that it came from. `doubt` was held of an
   * earlier incarnation and is not compared yet. */
  version: number;
  incarnation: bigint;
  doubt: Span[];
  /** Messages in doubt were changed by what the restore may have taken. */
  doubtAmended: boolean;

  /** The newest message held. */
  preview?: MessageRecord | undefined;
}

/** What one message adds to the counts of a conversation. */
export interface TallyRecord {
  readonly seq: number;
  /** That of its deletion; 0 where it came. */
  readonly version: number;
  readonly gone: number;
  readonly mentions: number;
  readonly unreadBlocked?: number;
}

/** The outbox of one conversation: its stream, and the number of the next draft. */
export interface LaneRecord {
  readonly conversation: string;
  /** 0: the next login gives one. */
  stream: bigint;
  next: number;
  /** A number before `next` was freed by a refusal and is not used again yet, so the
   * drafts behind it stand under numbers that the server will not take. */
  broken: boolean;
}

export interface DraftRecord extends ExtrasRecord {
  readonly id: string;
  /** Drafts of one conversation are sent in this order. */
  order: number;
  readonly conversation: string;
  stream: bigint;
  number: number;
  readonly kind: number;
  text?: string | undefined;
  data?: Uint8Array | undefined;
  status: "queued" | "sent" | "failed";
  seq: number;
  /** Of a failed one: the server's code, its name, and an explanation; 0 for one that a
   * restore took. */
  code: number;
  name: string;
  reason: string;
  /** Milliseconds since 1970, by this device's clock: for showing only. */
  readonly createdAt: number;
  /** The outbox's copies of its files, until it is sent. */
  files?: readonly FileRecord[] | undefined;
  /** It has no number yet, because it cannot leave now, or waits for an upload. It is queued, whatever `status` says. */
  waiting?: true | undefined;
}

/** The outbox's copy of a file. */
export interface FileRecord {
  /** 32 hexadecimal digits. */
  readonly id: string;
  readonly type: string;
  readonly size: number;
  /** With it, the upload continues after a restart. */
  ticket?: UploadTicket | undefined;
  /** The copy did not fit into the store, and is lost with the page. */
  inMemory?: true;
}

/** Where a file is uploaded to. */
export interface UploadTicket {
  readonly media: string;
  /** Empty once the server has refused it. */
  readonly url: string;
  /** It is for the file's ciphertext. The key is only in the key store, under the media ID. */
  readonly sealed?: true;
}

/** A reaction if it has `emoji`, and otherwise an edit. */
export interface ChangeRecord {
  readonly conversation: string;
  readonly seq: number;
  /** The device and the server's incarnation when it was made. */
  readonly origin: string;
  readonly emoji?: string;
  readonly text?: string | undefined;
  /** In hexadecimal digits. */
  readonly data?: string | undefined;
  readonly card?: string;
}

/** Durable bytes under ASCII keys, which a store does not load at the start: queued files, names, and the index of downloads. */
export interface SideRecords {
  /** Returns the keys with a prefix, in any order. */
  keys(prefix: string): Promise<string[]>;
  /** Returns the values of those keys, in any order. */
  values(prefix: string): Promise<Uint8Array[]>;
  /** Makes all changes or none. `undefined` deletes a key. */
  write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
}

export interface MetaRecord {
  user: string;
  /** 0 for none; not there in older records. */
  tenant?: number;
  /** This device's id, 32 hexadecimal digits. */
  readonly device: string;
  incarnation: bigint;
  /** The incarnation is new, and the first sync in it is not complete. */
  restoring: boolean;
  cursor: Uint8Array;
  /** Given to conversations that begin; and all that this device has used, the newest last. */
  stream: bigint;
  streams: bigint[];
  nextOrder: number;
  /** What the server takes in one message; 0 before it said. */
  bodyMax: number;
  /** The device has used the encryption layer, and loads it at every start. */
  encryption?: boolean;
  /** Encrypted conversations whose records were deleted. */
  pins?: readonly string[];
  /** What the server supported in the last session. Absent before the first. */
  features?: readonly string[];
  /** Whether both the server and the SDK had the feature `waiting` at the last connection. */
  waiting?: boolean;
  /** The server's time minus the device's at the last connection, in milliseconds. Absent while they agree. */
  clockOffset?: number;
  /** The token of the last session was for reading only. */
  readOnly?: boolean;
  /** Edits and reactions that were made without a connection, oldest first. */
  changes?: readonly ChangeRecord[];
  /** The erased users that stored messages still name, and the conversation and sequence at which their removal continues. */
  erasing?: { users: readonly { user: string; at: number; direct: string }[]; id: string; from: number } | undefined;
}

export interface Saved {
  /** Absent in a store that was never used. */
  readonly meta?: MetaRecord | undefined;
  readonly conversations: ConversationRecord[];
  readonly lanes: LaneRecord[];
  readonly drafts: DraftRecord[];
}

/** What is applied to a store as one: what is gone or cut is taken away, then messages are
 * put, then amended. */
export interface Changes {
  meta?: MetaRecord | undefined;
  conversations: ConversationRecord[];
  lanes: LaneRecord[];
  drafts: DraftRecord[];
  /** Drafts, by id. */
  dropped: string[];
  /** Conversations, with their messages. */
  gone: string[];
  cut: { readonly conversation: string; readonly from: number; readonly to: number }[];
  messages: MessageRecord[];
  /** Of messages that are there, and of others; see `amend`. */
  amendments: AmendmentRecord[];
}

/** Keeps what a device must not lose. A client is its only user. */
export interface Store {
  /**
   * Returns everything but the messages. What it returns is the client's to change.
   * `owner` is the token's user. A store that is another user's may reject with `other_user`.
   */
  load(owner?: { readonly user: string; readonly tenant: number }): Promise<Saved>;
  /**
   * Makes all changes, or none. When it resolves they are kept as well as the store
   * can; with the messages that `amend` has changed, as they are now. It rejects with a `StoreError`; with one of code `store_full`, nothing was
   * changed. It must have copied what it was given when it returns its promise.
   */
  apply(changes: Changes): Promise<MessageRecord[]>;
  /** The messages of a range that are there, in order, the first `max` of them. */
  messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]>;
  close(): Promise<void>;
  /** Deletes everything, and closes. */
  erase(): Promise<void>;
  /** Without it, queued files and names are kept only in memory, and edits and reactions need a connection. */
  readonly sideRecords?: SideRecords;
}

/** Whether there is nothing to apply. */
export function isEmpty(c: Changes): boolean {
  return Object.values(c).every((v: MetaRecord | undefined | unknown[]) => Array.isArray(v) ? v.length === 0 : v === undefined);
}

/** Changes to be filled. */
export function noChanges(): Changes {
  return { conversations: [], lanes: [], drafts: [], dropped: [], gone: [], cut: [], messages: [], amendments: [] };
}

/** A thread-only reply that became readable after a mark had passed its placeholder. */
export interface UnseenReply {
  readonly seq: number;
  readonly root: number;
}
