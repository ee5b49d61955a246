// Made from wire/parley.proto by `make generate`. Do not edit.

/** What a message carries. The server looks into none of them. */
export type Kind = number;
export const KIND_UNSPECIFIED = 0;
export const KIND_TEXT = 1;
export const KIND_IMAGE = 2;
export const KIND_VIDEO = 3;
export const KIND_AUDIO = 4;
export const KIND_DOCUMENT = 5;
export const KIND_CIPHERTEXT = 6;
export const KIND_SYSTEM = 7;

export type Role = number;
export const ROLE_NONE = 0;
export const ROLE_MEMBER = 1;
export const ROLE_ADMIN = 2;
export const ROLE_OWNER = 3;

/** PushProvider is a push service and the kind of address that it takes. */
export type PushProvider = number;
export const PUSH_PROVIDER_NONE = 0;
export const PUSH_PROVIDER_WEB = 1;
export const PUSH_PROVIDER_APNS = 2;
export const PUSH_PROVIDER_APNS_SANDBOX = 3;
export const PUSH_PROVIDER_FCM = 4;
export const PUSH_PROVIDER_FCM_INSTALLATION = 5;

/** Audience is who is shown something. */
export type Audience = number;
export const AUDIENCE_SHARED = 0;
export const AUDIENCE_EVERYBODY = 1;
export const AUDIENCE_NOBODY = 2;

export type EventType = number;
export const EVENT_UNSPECIFIED = 0;
export const EVENT_CREATED = 1;
export const EVENT_ADDED = 2;
export const EVENT_REMOVED = 3;
export const EVENT_LEFT = 4;
export const EVENT_ROLE = 5;
export const EVENT_RENAMED = 6;
export const EVENT_DESCRIBED = 7;
export const EVENT_POLICY = 8;
export const EVENT_JOINED = 9;
export const EVENT_TIMER = 10;
export const EVENT_ENCRYPTED = 11;
export const EVENT_ENCRYPTION_RESET = 12;
export const EVENT_FROZEN = 13;
export const EVENT_UNFROZEN = 14;
export const EVENT_PINNED = 15;
export const EVENT_UNPINNED = 16;

export type ConversationKind = number;
export const CONVERSATION_UNSPECIFIED = 0;
export const CONVERSATION_DIRECT = 1;
export const CONVERSATION_GROUP = 2;
export const CONVERSATION_CHANNEL = 3;

export type HandshakeType = number;
export const HANDSHAKE_UNSPECIFIED = 0;
export const HANDSHAKE_CREATE = 1;
export const HANDSHAKE_COMMIT = 2;
export const HANDSHAKE_JOIN = 3;

export type ContentType = number;
export const CONTENT_MESSAGE = 0;
export const CONTENT_EDIT = 1;
export const CONTENT_REACTION = 2;
export const CONTENT_NOTE = 3;
export const CONTENT_VOTE = 4;
export const CONTENT_POLL_CLOSE = 5;

/** Permission is something that a member may be allowed to do. */
export type Permission = number;
export const PERMISSION_READ = 0;
export const PERMISSION_SEND = 1;
export const PERMISSION_ATTACH = 2;
export const PERMISSION_REACT = 3;
export const PERMISSION_EDIT = 4;
export const PERMISSION_DELETE = 5;
export const PERMISSION_MENTION_EVERYONE = 6;
export const PERMISSION_ADD_MEMBERS = 7;
export const PERMISSION_INVITE = 8;
export const PERMISSION_DESCRIBE = 9;
export const PERMISSION_SET_METADATA = 10;
export const PERMISSION_SET_TIMER = 11;
export const PERMISSION_LEAVE = 12;
export const PERMISSION_DELETE_ANY = 13;
export const PERMISSION_REMOVE_MEMBERS = 14;
export const PERMISSION_SET_ROLES = 15;
export const PERMISSION_SET_POLICY = 16;
export const PERMISSION_FREEZE = 17;
export const PERMISSION_SILENCE = 18;
export const PERMISSION_SET_SLOW_MODE = 19;
export const PERMISSION_SET_PERMISSIONS = 20;
export const PERMISSION_PIN = 21;
export const PERMISSION_THREAD = 22;
export const PERMISSION_POLL = 23;
export const PERMISSION_CALL = 24;

/** AnnotationType says what an annotation means. A shared type has one value for a message, and the others one for each user. */
export type AnnotationType = number;
export const ANNOTATION_UNSPECIFIED = 0;
export const ANNOTATION_PIN = 1;
export const ANNOTATION_VOTE = 2;
export const ANNOTATION_CLOSED = 3;
export const ANNOTATION_THREAD = 4;
export const ANNOTATION_CALL = 5;
export const ANNOTATION_CALL_ANSWER = 6;

export type CallAction = number;
export const CALL_ACTION_UNSPECIFIED = 0;
export const CALL_ACTION_START = 1;
export const CALL_ACTION_JOIN = 2;
export const CALL_ACTION_DECLINE = 3;
export const CALL_ACTION_LEAVE = 4;
export const CALL_ACTION_CHECK = 5;

export type WithheldReason = number;
export const REASON_UNSPECIFIED = 0;
export const NOT_YOURS = 1;
export const HIDDEN = 2;
export const EXPIRED = 3;
export const REPLIES = 4;

/**
 * Request asks for one thing. Its id comes back in the reply; with id 0 only a
 * refusal is answered.
 */
export interface Request {
  id: number;
  send?: Send | undefined;
  acknowledge?: Acknowledge | undefined;
  history?: History | undefined;
  sync?: Sync | undefined;
  create?: Create | undefined;
  members?: ListMembers | undefined;
  changeMembers?: ChangeMembers | undefined;
  setRole?: SetRole | undefined;
  prefer?: Prefer | undefined;
  state?: GetState | undefined;
  findSent?: FindSent | undefined;
  rename?: Rename | undefined;
  presence?: GetPresence | undefined;
  watch?: Watch | undefined;
  typing?: Typing | undefined;
  devices?: ListDevices | undefined;
  revokeDevice?: RevokeDevice | undefined;
  profiles?: GetProfiles | undefined;
  setProfile?: SetProfile | undefined;
  edit?: Edit | undefined;
  delete?: Delete | undefined;
  react?: React | undefined;
  amendments?: GetAmendments | undefined;
  edits?: GetEdits | undefined;
  describe?: Describe | undefined;
  invite?: Invite | undefined;
  takeBackInvite?: TakeBackInvite | undefined;
  invites?: ListInvites | undefined;
  lookAtInvite?: LookAtInvite | undefined;
  join?: Join | undefined;
  list?: GetList | undefined;
  badge?: GetBadge | undefined;
  block?: Block | undefined;
  report?: Report | undefined;
  upload?: Upload | undefined;
  download?: Download | undefined;
  searchUsers?: SearchUsers | undefined;
  setPush?: SetPush | undefined;
  push?: GetPush | undefined;
  publishKeys?: PublishKeys | undefined;
  claimKeys?: ClaimKeys | undefined;
  group?: GetGroup | undefined;
  commit?: Commit | undefined;
  groupLog?: GetGroupLog | undefined;
  putUserFile?: PutUserFile | undefined;
  getUserFile?: GetUserFile | undefined;
  listUserFiles?: ListUserFiles | undefined;
  deleteUserFiles?: DeleteUserFiles | undefined;
  withdrawDevice?: WithdrawDevice | undefined;
  setDeviceList?: SetDeviceList | undefined;
  getDeviceLists?: GetDeviceLists | undefined;
  sendNote?: SendNote | undefined;
  searchMessages?: SearchMessages | undefined;
  forwardFile?: ForwardFile | undefined;
  appendText?: AppendText | undefined;
  finishText?: FinishText | undefined;
  stopText?: StopText | undefined;
  getText?: GetText | undefined;
  sendDirectNote?: SendDirectNote | undefined;
  directNotes?: GetDirectNotes | undefined;
  control?: Control | undefined;
  silence?: Silence | undefined;
  annotate?: Annotate | undefined;
  pinnedMessages?: GetPinnedMessages | undefined;
  voters?: GetVoters | undefined;
  thread?: GetThread | undefined;
  threads?: GetThreads | undefined;
  followThread?: FollowThread | undefined;
  call?: Call | undefined;
  readBatch?: ReadBatch | undefined;
  searchMembers?: SearchMembers | undefined;
  /** not for clients: the gateway sets it in the requests of a session with Welcome.read_only */
  readOnly: boolean;
}

/**
 * Send sends a message. The reply is Sent.
 *
 * stream is the client's outbox, number its position there and in the
 * conversation: 1, 2, 3. What was not answered is sent again under the same
 * number, with the same body; it is stored once.
 */
export interface Send {
  conversation: Uint8Array;
  stream: bigint;
  number: number;
  kind: Kind;
  /** of KIND_TEXT */
  text: string;
  /** of every other kind */
  data: Uint8Array;
  /** the sequence of the message that this one answers */
  replyTo: number;
  forwarded: boolean;
  /** up to 50 members, who are told though they muted it */
  mentions: string[];
  /** up to 10 files that were uploaded; see Upload */
  media: Uint8Array[];
  /** the application's JSON object, up to 2,048 bytes */
  metadata: string;
  /** a placeholder of KIND_TEXT without text; see AppendText */
  streaming: boolean;
  /** a JSON object with a type, up to 12 KiB; see docs/features/messages.md */
  card: string;
  /** in a group: counts as a mention of each member */
  mentionsEveryone: boolean;
  /** text is Markdown */
  markdown: boolean;
  /** the root of the thread that it replies in: a user's message that is no reply; not in a channel */
  thread: number;
  /** it is shown and unread only in its thread, and not in the timeline */
  threadOnly: boolean;
}

/** Edit gives one of the user's own messages another body. The reply is Done. */
export interface Edit {
  conversation: Uint8Array;
  seq: number;
  /** of a message of KIND_TEXT */
  text: string;
  /** of every other kind */
  data: Uint8Array;
  /** replaces the card; empty removes it, and absent keeps it */
  card?: string | undefined;
}

/**
 * Delete takes messages away, up to 100 ranges: for everyone, which is the author's or an
 * admin's to do, one message after the other; or for the user alone, up to what he has
 * read. The reply is Done.
 */
export interface Delete {
  conversation: Uint8Array;
  ranges: SeqRange[];
  /** then at most 100 messages in all */
  forEveryone: boolean;
}

/** SeqRange is the sequences from..to, both among them. */
export interface SeqRange {
  from: number;
  to: number;
}

/**
 * React answers a message with an emoji, up to 64 bytes, in place of the one before; an
 * empty one takes it back. The reply is Done.
 */
export interface React {
  conversation: Uint8Array;
  seq: number;
  emoji: string;
  /** instead of emoji in an encrypted conversation: an MLS private message */
  data: Uint8Array;
}

/**
 * GetAmendments asks what was changed about the messages from..to since a version of the
 * conversation: for a device that holds them. The reply is Amendments.
 */
export interface GetAmendments {
  conversation: Uint8Array;
  from: number;
  /** 0 is the newest */
  to: number;
  since: number;
}

/** GetEdits asks for all bodies that a message has had. The reply is Edits. */
export interface GetEdits {
  conversation: Uint8Array;
  seq: number;
}

/** Acknowledge raises the user's watermarks. The reply is Done. */
export interface Acknowledge {
  marks: Mark[];
}

/**
 * Mark says: this device holds every message up to delivered, and the user has
 * seen every message up to read. Lower marks than before change nothing.
 */
export interface Mark {
  conversation: Uint8Array;
  delivered: number;
  read: number;
  /** read applies only to the thread with this root, and not to the watermark */
  thread: number;
  /** threads stay unread */
  timelineOnly: boolean;
  /** reads those threads even if the watermark does not rise */
  allThreads: boolean;
}

/**
 * History asks for messages from..to, or with backward for the last of them.
 * to = 0 is the newest. The reply is Page.
 */
export interface History {
  conversation: Uint8Array;
  from: number;
  to: number;
  backward: boolean;
  /** messages; 0 and more than 200 mean 200 */
  limit: number;
  timelineLimit: number;
}

/**
 * Sync asks which conversations may have changed since a cursor; an empty one
 * asks for all. The reply is SyncPage.
 */
export interface Sync {
  cursor: Uint8Array;
  /** conversations; 0 and more than 200 mean 200 */
  limit: number;
}

/**
 * Create makes a conversation: the direct one with peer, or a group with a
 * title. Making a direct one twice finds it. The reply is State.
 */
export interface Create {
  peer: string;
  title: string;
  /** of a group, besides the maker */
  members: string[];
  /** in place of a group; without members, who follow it later */
  channel: boolean;
  /** idempotency key, up to 128 bytes: the same user and key get the same group or channel */
  key: string;
  /** the application's JSON object, up to 2,048 bytes; ignored if the conversation exists */
  metadata: string;
  /** of a group: later members can read earlier messages */
  openHistory: boolean;
}

/** ListMembers asks who belongs to a conversation. The reply is Members. */
export interface ListMembers {
  conversation: Uint8Array;
}

/**
 * ChangeMembers adds and removes members of a group, in this order. Removing
 * oneself is leaving. The reply is Done.
 */
export interface ChangeMembers {
  conversation: Uint8Array;
  add: string[];
  remove: string[];
  /** those who are added can read the earlier messages */
  shareHistory: boolean;
  /** removes the users, and keeps them out */
  ban: string[];
  /** only the backend can lift its own bans */
  unban: string[];
  /** when the new bans end; 0 is never */
  banUntil: number;
  /** also deletes what the users in ban have sent in the last 24 hours */
  deleteMessages: boolean;
}

/** SetRole gives a member of a group a role. The reply is Done. */
export interface SetRole {
  conversation: Uint8Array;
  user: string;
  role: Role;
}

/** Prefer changes what the user alone sees of a conversation. The reply is Done. */
export interface Prefer {
  conversation: Uint8Array;
  /** 0 ends it */
  muteUntil?: number | undefined;
  markUnread?: boolean | undefined;
  archive?: boolean | undefined;
  pin?: boolean | undefined;
}

/**
 * Describe changes what a group or channel says of itself, and its policies; and how long
 * the messages of any conversation stay. The reply is Done.
 */
export interface Describe {
  conversation: Uint8Array;
  /** up to 2,000 characters */
  description?: string | undefined;
  /** a reference of up to 512 bytes */
  picture?: string | undefined;
  /** of a group */
  policy?: Policy | undefined;
  /** seconds after which messages disappear that are sent from now on: an hour to a year, or 0 for never */
  timer?: number | undefined;
  /** replaces the application's JSON object, up to 2,048 bytes; empty removes it */
  metadata?: string | undefined;
  /** turns on end-to-end encryption, permanently; not in a channel */
  encrypt: boolean;
}

/** Policy is what a group allows beyond the roles. */
export interface Policy {
  /** members only read */
  adminsSend: boolean;
  /** members add others, and invite */
  membersAdd: boolean;
  /** members change title, description and picture */
  membersEdit: boolean;
  /** who joins may read what was there before */
  openHistory: boolean;
}

/**
 * Invite makes a code by which strangers join a group or follow a channel. The reply is
 * Invites, with this one.
 */
export interface Invite {
  conversation: Uint8Array;
  /** 0 is never */
  expires: number;
  /** how many may come by it; 0 for any number */
  uses: number;
}

/** TakeBackInvite ends a code. The reply is Done. */
export interface TakeBackInvite {
  code: string;
}

/** ListInvites asks for the codes of a conversation. The reply is Invites. */
export interface ListInvites {
  conversation: Uint8Array;
}

/** LookAtInvite asks where a code leads to. The reply is Invited. */
export interface LookAtInvite {
  code: string;
}

/** Join makes the user a member by a code. The reply is State. */
export interface Join {
  /** that of a public channel is its ID and 16 zero bytes, in unpadded base64url */
  code: string;
  /** instead of code: the ID that the application's backend gave a public channel */
  externalId: string;
}

/**
 * GetList asks for a page of the user's conversations, the newest messages first. The reply
 * is ListPage.
 */
export interface GetList {
  /** of the page before; empty for the first */
  cursor: Uint8Array;
  /** 0 means 50, more than 100 means 100 */
  limit: number;
  /** those, and no others */
  archived: boolean;
}

/** GetBadge asks what waits in all conversations together. The reply is Badge. */
export interface GetBadge {
}

/**
 * Block has the user take nothing of another one any more, in their direct conversation.
 * The other one does not learn of it. The reply is State, of the conversation.
 */
export interface Block {
  user: string;
  /** ends it; what was sent meanwhile stays away */
  off: boolean;
}

/** Report tells the operator of messages, up to 20. The reply is Done. */
export interface Report {
  conversation: Uint8Array;
  seqs: number[];
  /** up to 1,000 characters */
  reason: string;
  quotes: string[];
}

/**
 * Upload asks where to put a file that a message of the conversation will show. The reply
 * is Ticket.
 */
export interface Upload {
  /** empty for a profile picture; see SetProfile */
  conversation: Uint8Array;
  size: number;
  /** such as image/jpeg */
  type: string;
  sha256: Uint8Array;
}

/**
 * PutUserFile asks for a Ticket to upload an opaque file that only the user can read. The upload
 * replaces any file of that name. See docs/reference/protocol-features.md.
 */
export interface PutUserFile {
  /** 1 to 128 bytes of a-z, 0-9 and -, with single slashes between the parts */
  name: string;
  /** at most 8 MiB */
  size: number;
  sha256: Uint8Array;
}

/** GetUserFile asks for a Ticket to download one of the user's files. */
export interface GetUserFile {
  name: string;
}

/** ListUserFiles asks for a page of UserFiles. */
export interface ListUserFiles {
  prefix: string;
  /** the last name of the previous page */
  after: string;
}

/** DeleteUserFiles deletes a file, or all files below a name that ends in a slash. The reply is Done. */
export interface DeleteUserFiles {
  name: string;
}

/**
 * Download asks where a file is that a message of the conversation shows. The reply is
 * Ticket.
 */
export interface Download {
  /** empty for a profile picture */
  conversation: Uint8Array;
  media: Uint8Array;
}

/** GetState asks for one conversation. The reply is State. */
export interface GetState {
  conversation: Uint8Array;
  /** instead of conversation: the ID that the application's backend gave it */
  externalId: string;
}

/**
 * FindSent looks for the user's own message of a stream and number, after
 * resend_unknown. The reply is Sent, or the same refusal: then it was never
 * stored.
 */
export interface FindSent {
  conversation: Uint8Array;
  stream: bigint;
  number: number;
}

/** Rename gives a group another title. The reply is Done. */
export interface Rename {
  conversation: Uint8Array;
  title: string;
}

/** GetPresence asks who of up to 200 users is online. The reply is Presences. */
export interface GetPresence {
  users: string[];
}

/**
 * Watch names the conversations that are open on the device, up to 8, in place
 * of those named before. The reply is Presences, of their members; from then on
 * Presences and Typing come for them, as hints: at once, and perhaps never. Of a
 * large conversation it is the first 200 members.
 */
export interface Watch {
  conversations: Uint8Array[];
}

/**
 * Typing says that the user writes, or that he stopped. It is told to who
 * watches the conversation, and kept nowhere. The reply is Done. As a hint from
 * the server it names the user.
 */
export interface Typing {
  conversation: Uint8Array;
  active: boolean;
  /** set by the server */
  user: string;
}

/** ListDevices asks for the user's own devices. The reply is Devices. */
export interface ListDevices {
}

/**
 * RevokeDevice ends the sockets of one of the user's devices, and keeps it and
 * the token that it used out. An empty device stands for the clients that name
 * none. The reply is Done.
 */
export interface RevokeDevice {
  device: Uint8Array;
}

/**
 * WithdrawDevice logs the session's device out. It leaves the user's list with its keys and its
 * push address. Its ID and its token stay valid, and no session is closed. The reply is Done.
 */
export interface WithdrawDevice {
}

/**
 * SetPush sets where this session's device receives notifications. With no provider, it
 * removes the address. The session must name its device. The reply is Done.
 */
export interface SetPush {
  provider: PushProvider;
  /** up to 2,048 bytes */
  address: string;
  /** Web Push only: the subscription's public key, 65 bytes */
  p256dh: Uint8Array;
  /** Web Push only: the subscription's secret, 16 bytes */
  auth: Uint8Array;
  /** keep message text out of notifications */
  hidePreview: boolean;
  /** FCM only: the Android app shows notifications itself */
  dataOnly: boolean;
  topic: string;
  topicAddress: string;
}

/**
 * GetPush asks what the server supports and what this device has registered. The reply is
 * PushSettings.
 */
export interface GetPush {
}

/** PushSettings answers GetPush. */
export interface PushSettings {
  /** whether the server accepts addresses of each provider */
  web: boolean;
  apns: boolean;
  fcm: boolean;
  /** the VAPID public key to subscribe with, 65 bytes */
  webKey: Uint8Array;
  /** of this device's address */
  provider: PushProvider;
  address: string;
  hidePreview: boolean;
  dataOnly: boolean;
  topic: string;
}

/** GetProfiles asks for the profiles of up to 200 users. The reply is Profiles. */
export interface GetProfiles {
  users: string[];
}

/**
 * SearchUsers finds users of the same tenant by display name. The reply is Profiles, best
 * match first, or the error unsupported unless the operator has enabled user search.
 */
export interface SearchUsers {
  /** 1 to 100 characters */
  query: string;
  /** 0 means 20, more than 50 means 50 */
  limit: number;
}

/**
 * SetProfile changes what others see of the user. The reply is Profiles, with
 * his own.
 */
export interface SetProfile {
  /** up to 100 characters; empty is none */
  name?: string | undefined;
  /** a reference of up to 512 bytes, or "media:" and the UUID of an Upload; empty is none */
  picture?: string | undefined;
  lastSeenTo?: Audience | undefined;
  /** in direct conversations nobody sees what the user has read, nor he what they have */
  hideReads?: boolean | undefined;
}

/**
 * ServerMessage is a reply, with the id of its request in reply_to; or one of
 * the messages that come unasked, with reply_to 0. Of those the pushes
 * (message, marks, amendment, expired, deletions, state) are counted; see Check. Hints (presences, typing,
 * profiles, text_part) are not: what one said is asked for again when it matters.
 */
export interface ServerMessage {
  replyTo: number;
  error?: Error | undefined;
  sent?: Sent | undefined;
  done?: Done | undefined;
  page?: Page | undefined;
  syncPage?: SyncPage | undefined;
  /** also a push: what the user's list shows has changed */
  state?: State | undefined;
  members?: Members | undefined;
  /** also a hint */
  presences?: Presences | undefined;
  devices?: Devices | undefined;
  /** also a hint */
  profiles?: Profiles | undefined;
  amendments?: Amendments | undefined;
  edits?: Edits | undefined;
  invites?: Invites | undefined;
  invited?: Invited | undefined;
  listPage?: ListPage | undefined;
  badge?: Badge | undefined;
  ticket?: Ticket | undefined;
  pushSettings?: PushSettings | undefined;
  /** also a hint: few key packages are left */
  keyStatus?: KeyStatus | undefined;
  keyPackages?: KeyPackages | undefined;
  group?: Group | undefined;
  groupLog?: GroupLog | undefined;
  userFiles?: UserFiles | undefined;
  deviceLists?: DeviceLists | undefined;
  searchPage?: SearchPage | undefined;
  appended?: Appended | undefined;
  /** also a hint */
  textPart?: TextPart | undefined;
  /** also a hint, with only more: a note has arrived */
  directNotes?: DirectNotes | undefined;
  messageList?: MessageList | undefined;
  voters?: Voters | undefined;
  threadPage?: ThreadPage | undefined;
  callStatus?: CallStatus | undefined;
  readResults?: ReadResults | undefined;
  foundMembers?: FoundMembers | undefined;
  message?: Message | undefined;
  marks?: MarksChanged | undefined;
  amendment?: Amendment | undefined;
  expired?: Expired | undefined;
  deletions?: Deletions | undefined;
  typing?: Typing | undefined;
  welcome?: Welcome | undefined;
  check?: Check | undefined;
  goingAway?: GoingAway | undefined;
  tokenExpiring?: TokenExpiring | undefined;
}

/**
 * Error refuses a request. docs/reference/protocol.md lists the codes: 1000 and above say
 * retry, 2000 and above fix the request, 3000 and above log in again.
 */
export interface Error {
  code: number;
  /** of the code */
  name: string;
  /** for a developer to read */
  message: string;
  /** with retry_in_order: the number to go on with */
  expected: number;
  retryAfterMs: number;
}

/**
 * Sent says that a message is on stable storage under this sequence. A version
 * of 0 says that the receipt is that of an earlier send.
 */
export interface Sent {
  seq: number;
  version: number;
  at: number;
}

/** Done says that the change is on stable storage. */
export interface Done {
}

/** Message is one message of a conversation. */
export interface Message {
  /** in pushes; a page names it once */
  conversation: Uint8Array;
  seq: number;
  /** messages up to this one that count as unread */
  ordinal: number;
  /** in pushes: of the conversation, with this message */
  version: number;
  /** empty for a user who was erased */
  from: string;
  stream: bigint;
  number: number;
  kind: Kind;
  at: number;
  text: string;
  data: Uint8Array;
  /** of KIND_SYSTEM */
  event?: Event | undefined;
  replyTo: number;
  forwarded: boolean;
  mentions: string[];
  media: Uint8Array[];
  /** when it was sent elsewhere, if it was brought here */
  imported: number;
  /** the application's JSON object, if any */
  metadata: string;
  /** a streamed reply that is not finished; its text comes in TextPart */
  streaming: boolean;
  /** a JSON object with a type, if any; not in previews */
  card: string;
  /** from the application's backend; its author need not be a member */
  notice: boolean;
  /** it causes no notification */
  silent: boolean;
  mentionsEveryone: boolean;
  /** text is Markdown, also while it streams and after an edit */
  markdown: boolean;
  /** the root of its thread, if it is a reply; also after its deletion */
  thread: number;
  /** it does not count in State.unread, and has the ordinal of the previous message */
  threadOnly: boolean;
  /** version with the newest change, 0 for none */
  amended: number;
  editedAt: number;
  /** for everyone: text and data are empty */
  deleted: boolean;
  reactions: Reaction[];
  /** a streamed reply that ended incomplete or empty, and was not edited since */
  failed: boolean;
  /** at most one of each type; not in previews */
  annotations: Annotation[];
  /** with deleted: an admin, a moderator or the backend removed it, and not its author */
  moderated: boolean;
  fromName: string;
  fromPicture: string;
  /** the sender has a role there */
  fromStaff: boolean;
}

/** Reaction is one emoji, and who answered a message with it. */
export interface Reaction {
  emoji: string;
  count: number;
  /** not in pushes, which are the same for all */
  mine: boolean;
  /** the first 20; in a channel none */
  users: string[];
}

/**
 * Amendment is what was changed about a message, as it is since. One of a lower version than
 * the message's is older.
 */
export interface Amendment {
  /** in pushes */
  conversation: Uint8Array;
  seq: number;
  version: number;
  deleted: boolean;
  editedAt: number;
  /** where it was edited: the newest; in pushes only with the edit itself. Without edited_at, it ends a streamed reply or replaces a card */
  body?: Body | undefined;
  reactions: Reaction[];
  /** in pushes: who changed it */
  by: string;
  /** in pushes of a reaction: what he answers with now, empty for nothing */
  emoji: string;
  /** all that the message has now; the push of a changed one has no by */
  annotations: Annotation[];
  /** in a push to the user who changed their annotation of this type: its mine is set */
  own: AnnotationType;
  /** in the push of a reply's deletion: the root, whose summary must be read again */
  thread: number;
  /** with deleted: an admin, a moderator or the backend removed it, and not its author */
  moderated: boolean;
  /** in a room's push without seq and version */
  totals: ReactionTotals[];
}

export interface Body {
  text: string;
  data: Uint8Array;
  /** in Edits */
  at: number;
  /** in an Amendment: the card that the message has now; empty for none */
  card: string;
  /** in an Amendment: the value that Message.failed has now */
  failed: boolean;
}

/**
 * Amendments are those of a stretch of a conversation: of every message of from..to that was
 * changed since the version asked for.
 */
export interface Amendments {
  conversation: Uint8Array;
  version: number;
  from: number;
  /** below from: the stretch is empty */
  to: number;
  amendments: Amendment[];
  /** all that the user has deleted for himself there, and that has expired */
  hidden: SeqRange[];
}

/** Expired says that the time of messages is over: nothing is left of them, for nobody. */
export interface Expired {
  conversation: Uint8Array;
  version: number;
  ranges: SeqRange[];
}

/** Edits are the bodies that a message has had, the first one first. */
export interface Edits {
  bodies: Body[];
}

export interface InviteCode {
  code: string;
  expires: number;
  /** 0 for any number */
  left: number;
  by: string;
}

export interface Invites {
  invites: InviteCode[];
}

/** Invited is what a code leads to. */
export interface Invited {
  conversation: Uint8Array;
  kind: ConversationKind;
  title: string;
  description: string;
  picture: string;
  members: number;
}

/** ListPage is a page of the user's conversations, the newest messages first. */
export interface ListPage {
  /** on the first page */
  pinned: State[];
  states: State[];
  /** of the next page; empty behind the last */
  cursor: Uint8Array;
}

/**
 * Badge sums up what waits in all conversations but those that are muted or archived;
 * mentions count in any.
 */
export interface Badge {
  unread: number;
  /** with unread messages, or marked as unread */
  conversations: number;
  mentions: number;
  /** followed threads with unread replies; unread and conversations do not count thread-only replies */
  threads: number;
  /** unread plus the unread replies of those threads: the number for an icon */
  total: number;
  /** those of unread whose authors the user has blocked; total leaves them out */
  unreadBlocked: number;
}

/** Ticket says where a file is put, or found, and until when. */
export interface Ticket {
  media: Uint8Array;
  /** PUT for an upload, GET for a download */
  url: string;
  expires: number;
}

/** UserFiles is a page of the user's files, sorted by name. */
export interface UserFiles {
  files: UserFile[];
  more: boolean;
  /** bytes of all the user's files */
  used: number;
  /** the limit of used */
  quota: number;
}

export interface UserFile {
  name: string;
  size: number;
  sha256: Uint8Array;
  /** when it was stored */
  at: number;
}

/** Event is what a system message tells. */
export interface Event {
  type: EventType;
  users: string[];
  role: Role;
  title: string;
  policy?: Policy | undefined;
  /** seconds */
  timer: number;
  /** the application's backend did it; from is empty */
  byOperator: boolean;
  /** of the message that was pinned or unpinned */
  seq: number;
}

/** MarksChanged says that another member's watermarks rose. */
export interface MarksChanged {
  conversation: Uint8Array;
  version: number;
  user: string;
  delivered: number;
  read: number;
}

/**
 * Page is a stretch of a conversation without a gap: every sequence of from..to
 * is in one of items, in order.
 */
export interface Page {
  conversation: Uint8Array;
  /** of the conversation, when the page was read */
  last: number;
  version: number;
  from: number;
  /** below from: the page is empty */
  to: number;
  items: Item[];
}

/** Item is a message, or a range of sequences that has none to show. */
export interface Item {
  message?: Message | undefined;
  withheld?: Withheld | undefined;
}

export interface Withheld {
  from: number;
  to: number;
  reason: WithheldReason;
  /** with REPLIES: the threads of those that are not deleted, up to 64 */
  roots: number[];
}

/** State is what a list shows of a conversation, for one user. */
export interface State {
  conversation: Uint8Array;
  kind: ConversationKind;
  title: string;
  /** its last sequence */
  last: number;
  version: number;
  changed: number;
  role: Role;
  /** the user's own watermarks */
  delivered: number;
  read: number;
  /** (ordinal - read_ordinal) - (own - own_at_read) - gone */
  unread: number;
  ordinal: number;
  readOrdinal: number;
  own: number;
  ownAtRead: number;
  markedUnread: boolean;
  mutedUntil: number;
  /** the other one of a direct conversation; user is empty once that user is erased */
  peer?: Member | undefined;
  /** the user belongs no longer; only conversation, version and changed are set */
  left: boolean;
  /** others' messages behind the read watermark that were deleted */
  gone: number;
  /** version with which a message was changed last; see GetAmendments */
  amended: number;
  /** when the newest message came */
  active: number;
  /** unread messages that mention the user, up to 100 */
  mentions: number;
  archived: boolean;
  pinned: boolean;
  /** the user takes nothing of the other one */
  blocked: boolean;
  picture: string;
  policy?: Policy | undefined;
  members: number;
  /** in the answer to GetState, Create and Join alone */
  description: string;
  /** in ListPage: the newest message that the user can see */
  preview?: Message | undefined;
  /** seconds after which messages disappear that are sent now; 0 for never */
  timer: number;
  /** the application's JSON object, if any */
  metadata: string;
  /** the ID that the application's backend gave it, if any */
  externalId: string;
  /** the sequence of EVENT_ENCRYPTED; 0 if the conversation is not encrypted */
  encryptedSince: number;
  /** the number of the last entry of its group log */
  groupEntries: number;
  /** with left: the backend has deleted the conversation, so drop its messages */
  deleted: boolean;
  /** the backend created it for itself, and no member needs to own it */
  backendOwned: boolean;
  /** absent if none is set */
  controls?: Controls | undefined;
  /** what the user may do now: bit n is Permission n; 0 from a server that does not say */
  may: number;
  /** when the user's silence ends; 0 without one */
  silencedUntil: number;
  /** replaces may at that time */
  mayAfterSilence: number;
  /** up to 50 pinned messages within the user's membership, the latest pin first */
  pins: number[];
  /** up to 100 */
  threads: UnreadThread[];
  /** those of unread whose authors the user has blocked; totals leave them out */
  unreadBlocked: number;
  /** with left, in a room or a public channel: somebody else has removed or banned the user */
  removed: boolean;
  /** the message of the open call, if it is within the user's membership */
  call: number;
  /** only in the reply to GetState: the unread mentions in ascending order, also by blocked users */
  mentionedIn: number[];
}

/** Member is what members see of each other. */
export interface Member {
  user: string;
  role: Role;
  delivered: number;
  read: number;
  /** of his profile */
  name: string;
  picture: string;
  /** a service account: not a person, and its watermarks do not count for a group's ticks */
  service: boolean;
  /** shown to admins and to the member */
  silencedUntil: number;
}

export interface Members {
  members: Member[];
}

/** Presence says whether a user is online. */
export interface Presence {
  user: string;
  online: boolean;
  /** while he is not online; 0 where it is not known */
  lastSeen: number;
  /** he does not show it: nothing else is set */
  hidden: boolean;
}

export interface Presences {
  presences: Presence[];
  /** not everybody could be asked after: who is not online here may be */
  degraded: boolean;
}

/** Device is one of the user's own. */
export interface Device {
  /** empty for the clients that name none */
  device: Uint8Array;
  name: string;
  platform: string;
  created: number;
  lastSeen: number;
  online: boolean;
  /** this session's */
  current: boolean;
  /** how it receives notifications */
  push: PushProvider;
  /** its signature key, if it has published keys for encrypted conversations */
  key: Uint8Array;
  /** not for clients: in a login, the gateway says that it enforces Welcome.read_only */
  checksReadOnly: boolean;
}

export interface Devices {
  devices: Device[];
}

/** Profile is what a user shows of himself. */
export interface Profile {
  user: string;
  name: string;
  picture: string;
  /** in one's own */
  lastSeenTo: Audience;
  /** in one's own */
  hideReads: boolean;
  /** in one's own: the JSON object that the application's backend has set */
  metadata: string;
  /** a service account */
  service: boolean;
}

export interface Profiles {
  profiles: Profile[];
}

/**
 * SyncPage lists conversations that may have changed, newest first. Applying a
 * page twice, or pages in any order, gives the same.
 */
export interface SyncPage {
  states: State[];
  /** of the next page if more, else of the next sync */
  cursor: Uint8Array;
  more: boolean;
  /** all there is was listed; what the device holds besides is gone */
  authoritative: boolean;
  /** some could not be asked: keep what is shown of others */
  unavailable: boolean;
  incarnation: bigint;
}

/**
 * Welcome opens a session. Everything in it up to its end is of this
 * incarnation: where a client holds another, the store was restored, and what
 * it holds beyond the next sync answer's heads is no longer there.
 */
export interface Welcome {
  user: string;
  /** a fresh outbox, for a client that has none */
  stream: bigint;
  incarnation: bigint;
  /** a Check comes at least this often */
  heartbeatMs: number;
  /** bytes */
  bodyMax: number;
  /** bytes of one WebSocket message to the server */
  frameMax: number;
  /** unanswered at once */
  requestsMax: number;
  /** as the client named it */
  device: Uint8Array;
  /** 0 is never */
  tokenExpiresInMs: number;
  /** the operator does not let users turn on end-to-end encryption */
  cannotEncrypt: boolean;
  /** only the application's backend sets display names */
  cannotSetName: boolean;
  /** what the server offers: "cards", "controls", "pins", "polls", "threads", "waiting", "link_previews", "batches", "rooms", "room_limits", "owner_rooms", "calls" */
  features: string[];
  /** only the application's backend creates conversations */
  cannotCreate: boolean;
  /** how long after sending an author can edit a message; 0 is no limit */
  editWindowMs: number;
  /** the same for deleting it for everyone */
  deleteWindowMs: number;
  /** the token is for reading only, whatever State.may says */
  readOnly: boolean;
}

/**
 * Check says how many pushes the server has had for this session, sent or not.
 * A client that counted fewer missed some, and syncs.
 */
export interface Check {
  pushes: number;
}

/** GoingAway comes before the server closes a session in good order. */
export interface GoingAway {
  retryAfterMs: number;
}

/**
 * TokenExpiring comes a minute before the server closes the session because its
 * token has expired, or at once if less is left.
 */
export interface TokenExpiring {
  expiresInMs: number;
}

/** SearchMessages scans a part of the user's history. The reply is SearchPage. */
export interface SearchMessages {
  /** every part must occur; spaces separate the parts, except within double quotes */
  query: string;
  /** empty for all of the user's */
  conversation: Uint8Array;
  sender: string;
  kind: Kind;
  /** messages sent at this time or later */
  since: number;
  /** messages sent before this time; 0 for no limit */
  until: number;
  /** of the previous page of the same search */
  cursor: Uint8Array;
  /** hits; 0 means 20, more than 100 means 100 */
  limit: number;
  /** also read archived messages, which is slower */
  archive: boolean;
  kinds: Kind[];
}

/**
 * SearchPage has the hits that one request found within its budget, which may be none. With the
 * feature "sorted_search", hits are newest first across conversations and pages.
 */
export interface SearchPage {
  hits: Hit[];
  /** of the next page; empty after the last */
  cursor: Uint8Array;
  /** conversations whose encrypted messages were not searched */
  encrypted: Uint8Array[];
  /** archived messages were not searched */
  archived: boolean;
  /** some conversations were not searched, because their shard did not answer */
  unavailable: boolean;
  /** no later page has a hit that was sent after this time; 0 if that is unknown */
  reached: number;
}

/** Hit is a message that matches a search. */
export interface Hit {
  /** with its conversation */
  message?: Message | undefined;
  /** what was searched: the text, or the caption and the file name */
  text: string;
  /** the start and the end of each match in text, in UTF-16 code units */
  ranges: number[];
}

/**
 * ForwardFile gives a file that the user can download a new ID in another conversation, as if
 * they had uploaded it there. The reply is Ticket, without a URL.
 */
export interface ForwardFile {
  /** the target */
  conversation: Uint8Array;
  /** the conversation that has the file */
  source: Uint8Array;
  media: Uint8Array;
}

/**
 * AppendText adds to the user's own streamed reply, which a Send with streaming has started. The
 * text is passed to watchers and is not stored. The reply is Appended, or wrong_offset if the
 * server has less than offset bytes: then send the whole text again from offset 0.
 */
export interface AppendText {
  conversation: Uint8Array;
  seq: number;
  /** UTF-8 bytes before this part */
  offset: number;
  text: string;
}

/** Appended answers AppendText. */
export interface Appended {
  /** UTF-8 bytes that the server has */
  size: number;
  /** a reader has asked the writer to finish */
  stop: boolean;
}

/** FinishText stores the whole text of a streamed reply, which ends it. The reply is Done. */
export interface FinishText {
  conversation: Uint8Array;
  seq: number;
  text: string;
  /** the text is incomplete; see Message.failed */
  failed: boolean;
}

/** StopText asks the writer of a streamed reply to finish. The reply is Done. */
export interface StopText {
  conversation: Uint8Array;
  seq: number;
}

/** GetText asks for the text so far of a streamed reply. The reply is TextPart, with offset 0. */
export interface GetText {
  conversation: Uint8Array;
  seq: number;
}

/**
 * TextPart is a part of a streamed reply. As a hint, it goes to those who watch the conversation.
 * A reader that misses a part sends GetText.
 */
export interface TextPart {
  conversation: Uint8Array;
  seq: number;
  /** UTF-8 bytes before this part */
  offset: number;
  text: string;
}

/**
 * PublishKeys adds key packages for this session's device. Each is an MLSMessage. Without
 * any, it only asks for the status. The reply is KeyStatus.
 */
export interface PublishKeys {
  /** the request changes nothing unless this is above KeyStatus.serial */
  serial: number;
  /** up to 100 */
  oneTime: Uint8Array[];
  /** replaces the previous one; required with a new signature key */
  lastResort: Uint8Array;
}

/** KeyStatus describes what the server holds for this session's device. */
export interface KeyStatus {
  /** empty if the device has published nothing */
  signatureKey: Uint8Array;
  serial: number;
  /** usable one-time packages */
  oneTime: number;
  /** of the last-resort package, and with it the device's keys */
  expires: number;
  /** the server's clock */
  now: number;
}

/** DeviceKey names a device and its Ed25519 signature key. */
export interface DeviceKey {
  user: string;
  device: Uint8Array;
  signatureKey: Uint8Array;
}

/**
 * ClaimKeys takes one key package of each device, up to 100. They must belong to members of
 * an encrypted conversation of the user. The reply is KeyPackages.
 */
export interface ClaimKeys {
  conversation: Uint8Array;
  devices: DeviceKey[];
}

/**
 * KeyPackages has one package for each device of ClaimKeys, in order. It is empty for a
 * device that has none with that signature key.
 */
export interface KeyPackages {
  packages: Uint8Array[];
}

/**
 * GetGroup asks for the MLS group of an encrypted conversation, and what the next commit
 * must change. The reply is Group.
 */
export interface GetGroup {
  conversation: Uint8Array;
}

/** Group is the state of a conversation's MLS group. */
export interface Group {
  /** rises with each handshake, and each change of members or device keys */
  version: number;
  /** messages are refused until a member commits */
  stale: boolean;
  /** the newest handshake, without commit and welcome; absent before the first */
  latest?: Entry | undefined;
  /** the members' devices that have keys */
  devices: DeviceKey[];
  /** signature keys in the group that are not among devices */
  remove: Uint8Array[];
  /** the server's clock */
  now: number;
}

/** Part is the bytes of an MLS message, or the uploaded file that holds them. */
export interface Part {
  data: Uint8Array;
  media: Uint8Array;
}

/** Handshake starts an epoch. */
export interface Handshake {
  type: HandshakeType;
  /** Group.version that it was made for */
  version: number;
  /** the MLS group ID: the conversation's ID and 16 random bytes */
  group: Uint8Array;
  /** that it starts */
  epoch: number;
  /** a public message; absent with HANDSHAKE_CREATE */
  commit?: Part | undefined;
  /** in a group log, only for the devices that it adds */
  welcome?: Part | undefined;
  /** the new ratchet tree; in a group log, only with a welcome */
  tree?: Part | undefined;
  /** without the tree; in a group log, absent */
  groupInfo: Uint8Array;
  /** of the device that committed */
  signatureKey: Uint8Array;
  /** a digest of the devices in the new epoch */
  roster: Uint8Array;
  /** handshakes in the conversation, including this one */
  count: number;
  /** in which the group was created */
  incarnation: bigint;
}

/**
 * Commit stores a handshake if its version is current, and fails with stale_epoch otherwise.
 * The reply is Done.
 */
export interface Commit {
  conversation: Uint8Array;
  handshake?: Handshake | undefined;
  /** up to 500 signature keys, of Group.devices */
  add: Uint8Array[];
  /** up to 500 signature keys, of Group.remove */
  remove: Uint8Array[];
  /** another commit follows, so the group stays stale */
  more: boolean;
}

/** GetGroupLog asks for a page of a conversation's group log. The reply is GroupLog. */
export interface GetGroupLog {
  conversation: Uint8Array;
  /** the number of the first entry */
  from: number;
  /** skip to the first handshake that adds this session's device */
  welcome: boolean;
  /** include notes */
  notes: boolean;
  /** include encrypted annotations, whose entries look like those of reactions */
  annotations: boolean;
}

/** GroupLog is a page of a group log. It omits what is erased or not for this user. */
export interface GroupLog {
  entries: Entry[];
  /** the number to continue from */
  next: number;
  more: boolean;
  /** the conversation's last sequence; without more, no entry before it is left to read */
  last: number;
  /** Handshake.count of the newest handshake */
  handshakes: number;
}

/** Entry is a handshake, or an encrypted edit or reaction. Entries are numbered from 1. */
export interface Entry {
  number: number;
  /** the conversation's last sequence when it was stored */
  after: number;
  at: number;
  from: string;
  handshake?: Handshake | undefined;
  /** of the message that is edited or reacted to */
  seq: number;
  /** the edit, reaction or note: an MLS private message */
  data: Uint8Array;
  /** data is a note, and seq is 0 */
  note: boolean;
  /** of a note: its sender's delivered watermark when it was stored */
  delivered: number;
}

/**
 * SendNote adds a note for the members' devices to the group log. A note has no sequence, and
 * is never unread or notified. The reply is Done.
 */
export interface SendNote {
  conversation: Uint8Array;
  /** an MLS private message of at most 32 KiB */
  data: Uint8Array;
}

/**
 * SendDirectNote stores a member's request to a former member of an encrypted group, or the answer
 * to one. The reply is Done, also if the note is not permitted and was dropped.
 */
export interface SendDirectNote {
  conversation: Uint8Array;
  /** the recipient */
  user: string;
  /** at most 32 KiB. A request replaces this device's last one, and without data withdraws it */
  data: Uint8Array;
  /** of a request: one of the recipient's messages */
  seq: number;
  /** of an answer: the device that asked */
  device: Uint8Array;
}

/** GetDirectNotes returns the direct notes for this session's device, the oldest first. The reply is DirectNotes. */
export interface GetDirectNotes {
  /** DirectNotes.last of the previous page */
  after: number;
  /** DirectNote.at of the answers that this device has stored */
  delete: number[];
}

export interface DirectNotes {
  notes: DirectNote[];
  more: boolean;
  /** where the page ends; 0 if nothing follows GetDirectNotes.after */
  last: number;
}

export interface DirectNote {
  /** when it was stored; no two of a user's notes have the same */
  at: number;
  conversation: Uint8Array;
  from: string;
  /** the sender's */
  device: Uint8Array;
  /** otherwise it is a request */
  answer: boolean;
  data: Uint8Array;
  /** the sender's current device list */
  list: Uint8Array;
}

/**
 * SetDeviceList stores the user's signed list of devices, which the server does not parse. The reply
 * is Done if the version is current or the same bytes are stored, and stale_epoch otherwise.
 */
export interface SetDeviceList {
  /** 1 to 4,096 bytes */
  list: Uint8Array;
  /** of the list that it replaces; 0 for the first */
  version: number;
}

/**
 * GetDeviceLists asks for the DeviceLists of up to 100 members. Without either field, it asks for
 * the user's own.
 */
export interface GetDeviceLists {
  conversation: Uint8Array;
  users: string[];
}

/** DeviceLists has one list for each requested user, in order. */
export interface DeviceLists {
  lists: DeviceList[];
}

export interface DeviceList {
  user: string;
  /** empty if the user has none or is no member */
  list: Uint8Array;
  version: number;
}

/** Content is the plaintext of an MLS private message. The server never sees it. */
export interface Content {
  type: ContentType;
  kind: Kind;
  /** of KIND_TEXT, or the emoji of a reaction */
  text: string;
  data: Uint8Array;
  metadata: string;
  replyTo: number;
  forwarded: boolean;
  mentions: string[];
  files: FileKey[];
  /** of an edit or reaction: the digest of the ciphertext of its message */
  target: Uint8Array;
  /** the digest of the ciphertext of the message that reply_to names */
  replyDigest: Uint8Array;
  /** seconds after which devices delete the message; 0 for never */
  timer: number;
  note?: Note | undefined;
  /** of a message or an edit; an edit without one removes it */
  card: string;
  mentionsEveryone: boolean;
  /** of a message of KIND_TEXT; edits keep it */
  markdown: boolean;
  /** the sequence of the thread's root */
  thread: number;
  /** the digest of the root's ciphertext; empty if it was sent before encryption */
  threadDigest: Uint8Array;
  threadOnly: boolean;
}

/** FileKey decrypts an attachment: AES-256-GCM with a zero nonce and a key that is used once. */
export interface FileKey {
  media: Uint8Array;
  key: Uint8Array;
  /** of the uploaded ciphertext */
  sha256: Uint8Array;
  /** of the plaintext, such as image/jpeg */
  type: string;
}

/** Span is the sequences from..to, both included. */
export interface Span {
  from: number;
  to: number;
}

/** Note is a message between devices that no person sees. It has no sequence. */
export interface Note {
  /** up to 256: all that this device has decrypted or does not need */
  have: Span[];
  /** up to 256: all that it asks the authors to resend; replaces its earlier request */
  want: Span[];
  /** with want: the age recipient to encrypt to */
  recipient: string;
  /** a note with this has no other field */
  resend?: Resend | undefined;
  /** up to 256: unread when this device could not read them, and not shown to its user since */
  unseen: Span[];
  /** proof that the user's own devices replaced their account key, as the MLS module exports it */
  handovers: Uint8Array;
  /** the last sequence that the app has marked as read on this device */
  read: number;
  /** up to 256: messages with reactions or votes that it asks their senders to resend */
  wantResponses: Span[];
}

/** Resend is an author's answer to Note.want. */
export interface Resend {
  /** of the request */
  recipient: string;
  /** up to 256: the author's messages in these will never be resent to that device */
  declined: Span[];
  /** up to 24 KiB of an age file of ArchiveRecords */
  data: Uint8Array;
  /** from 0 */
  part: number;
  /** up to 8, in consecutive notes of one device */
  parts: number;
}

/**
 * ArchiveRecord is one record of an archive, and has one field. Each record follows its length
 * as a varint. See docs/internals/format/archive.md.
 */
export interface ArchiveRecord {
  header?: ArchiveHeader | undefined;
  /** the pinned account keys, and the user's own secret one, as the MLS module exports them */
  accounts: Uint8Array;
  backup?: ArchiveBackup | undefined;
  part?: ArchivePart | undefined;
  conversation?: ArchiveConversation | undefined;
  /** of the latest conversation record */
  message?: ArchiveMessage | undefined;
}

/** ArchiveHeader is the first record of each file of a link or a backup. */
export interface ArchiveHeader {
  version: number;
  /** the 16 random bytes of the link code or recovery code */
  secret: Uint8Array;
  /** the user hash */
  user: Uint8Array;
  /** of this file on the server */
  name: string;
  /** of an index: rises each time that it is replaced */
  number: number;
  at: number;
}

/** ArchiveBackup lets a linked device append to the user's backup. */
export interface ArchiveBackup {
  recipient: string;
  secret: Uint8Array;
}

/** ArchivePart is an index's reference to a file of messages. */
export interface ArchivePart {
  name: string;
  /** of the encrypted file */
  sha256: Uint8Array;
  size: number;
  messages: number;
}

/** ArchiveConversation precedes the messages of a conversation in a file. */
export interface ArchiveConversation {
  conversation: Uint8Array;
  encryptedSince: number;
  /** of a direct conversation: the other user's hash */
  peer: Uint8Array;
  /** audiences and confirmations, as the MLS module exports them */
  ledger: Uint8Array;
}

/** ArchiveMessage is a decrypted message. */
export interface ArchiveMessage {
  seq: number;
  at: number;
  /** the user hash */
  sender: Uint8Array;
  /** of its ciphertext; empty if it was sent before encryption */
  digest: Uint8Array;
  /** absent if it was sent before encryption */
  content?: Content | undefined;
  /** of the user's own message: the ID of its audience in the ledger */
  audience: Uint8Array;
  /** edits, the oldest first, and reactions */
  amendments: ArchiveAmendment[];
  /** in a resend: the author did not count it as lacking for the recipient's user */
  confirmed: boolean;
  /** votes and a poll's closing; version 0.3 would reject them among amendments */
  annotations: ArchiveAmendment[];
  /** in an archive: the hashes of the users in the audience whose key was pinned after the message was sent */
  lateUsers: Uint8Array[];
}

/** ArchiveAmendment is a decrypted edit or reaction. */
export interface ArchiveAmendment {
  sender: Uint8Array;
  digest: Uint8Array;
  content?: Content | undefined;
  /** of a vote, a poll's closing or the user's own reaction: when the server stored it */
  at: number;
  /** of the user's own reaction or vote: the ID of its audience in the ledger */
  audience: Uint8Array;
}

/** Control changes a conversation's controls. Absent fields stay as they are. The reply is Done. */
export interface Control {
  conversation: Uint8Array;
  frozen?: boolean | undefined;
  /** seconds between two messages of a member, up to 3,600; 0 ends it */
  slowMode?: number | undefined;
  permissions: Override[];
  /** for a channel's owner, with the feature "owner_rooms" */
  public?: boolean | undefined;
  /** up to 65,535 */
  maxLength?: number | undefined;
  /** a time in the future counts as now */
  joinedBefore?: number | undefined;
}

/** Silence stops a member of a lower role from writing until a time. The reply is Done. */
export interface Silence {
  conversation: Uint8Array;
  user: string;
  /** 0 ends it */
  until: number;
}

/** Controls restrict what the members of a conversation can do. */
export interface Controls {
  frozen: boolean;
  /** only the backend can lift it */
  frozenByBackend: boolean;
  /** seconds */
  slowMode: number;
  permissions: Override[];
  /** only the backend can change permissions and slow_mode */
  locked: boolean;
  /** all members follow each thread, as they do in a group of up to 8; only the backend sets it */
  followThreads: boolean;
  /** any user can follow the channel without an invitation */
  public: boolean;
  /** the most characters (code points) in a follower's text or caption; 0 is no limit */
  maxLength: number;
  /** only followers who first joined before this time can write; 0 lets all */
  joinedBefore: number;
}

/** Override sets the least role that has a permission. */
export interface Override {
  permission: Permission;
  /** in a request, ROLE_NONE without nobody restores the default */
  role: Role;
  /** in place of a role */
  nobody: boolean;
}

/**
 * Annotate sets a message's annotation of a type: the shared one, or the user's own. Without value and data, it
 * removes it. Setting the same again changes nothing. The reply is Done.
 */
export interface Annotate {
  conversation: Uint8Array;
  seq: number;
  type: AnnotationType;
  value: Uint8Array;
  /** instead of value, to vote in or close an encrypted poll: an MLS private message of at most 4 KiB */
  data: Uint8Array;
}

/** Annotation is the sum of a message's annotations of one type. A type without any is absent. */
export interface Annotation {
  type: AnnotationType;
  /** of a shared type */
  value: Uint8Array;
  /** users who have a value: a poll's voters */
  count: number;
  /** by option number; options after the last one have no votes */
  tallies: Tally[];
  /** the user's own value; in a push only if Amendment.own is this type, so keep the known one otherwise */
  mine: Uint8Array;
  /** all values that were set with Annotate.data; the server cannot tally them */
  encrypted: EncryptedValue[];
  /** set by a client's encryption layer, never by the server: this device lacks some votes */
  incomplete: boolean;
  /** of ANNOTATION_THREAD; not in pushes, so keep the known one */
  thread?: ThreadSummary | undefined;
}

/** Tally is the votes for one option. */
export interface Tally {
  count: number;
  /** the first 20; none in an anonymous poll or a channel */
  users: string[];
}

/** EncryptedValue identifies the entry of the group log that holds a user's annotation. */
export interface EncryptedValue {
  /** empty for a shared type */
  user: string;
  /** the first 16 bytes of the SHA-256 of Entry.data */
  digest: Uint8Array;
}

/** GetPinnedMessages asks for the pinned messages that the user can read, the latest pin first. The reply is MessageList. */
export interface GetPinnedMessages {
  conversation: Uint8Array;
  /** of the previous page; there are several only if the messages are large */
  cursor: number;
}

/** MessageList is a page of messages of one conversation in their current form, as in a Page. */
export interface MessageList {
  conversation: Uint8Array;
  /** of the conversation, when the page was read */
  version: number;
  messages: Message[];
  /** of the next page; 0 after the last */
  cursor: number;
}

/** GetVoters asks who chose an option of a poll. The reply is Voters, or not_allowed for an anonymous poll and in a channel. */
export interface GetVoters {
  conversation: Uint8Array;
  seq: number;
  /** from 0 */
  option: number;
  /** of the previous page */
  cursor: Uint8Array;
  /** 0 and more than 200 mean 200 */
  limit: number;
}

/** Voters is a page of all who chose an option, including those in Tally.users. */
export interface Voters {
  users: string[];
  /** of the next page; empty after the last */
  cursor: Uint8Array;
}

/**
 * ThreadSummary describes the replies that the user can read: none that is deleted, expired, hidden or outside their
 * membership. No Amendment is pushed for a new reply. A client adds a reply above last to the summary itself.
 */
export interface ThreadSummary {
  replies: number;
  /** the newest of them; 0 if there is none */
  last: number;
  lastAt: number;
  /** the last three different ones, the newest first */
  authors: string[];
  following: boolean;
}

/** UnreadThread is a followed thread with unread thread-only replies. A Mark with thread = root and read = last removes it. */
export interface UnreadThread {
  root: number;
  /** no unread reply is before first or after last */
  first: number;
  last: number;
  unread: number;
  /** those of them that mention the user; State.mentions includes them */
  mentions: number;
}

/** GetThread asks for the first replies within from..to, or with backward for the last. The reply is ThreadPage. */
export interface GetThread {
  conversation: Uint8Array;
  root: number;
  from: number;
  /** 0 is the newest */
  to: number;
  backward: boolean;
  /** 0 means 50, more than 200 means 200 */
  limit: number;
}

/** ThreadPage is a page of the replies that ThreadSummary counts. A message without replies has an empty one. */
export interface ThreadPage {
  conversation: Uint8Array;
  /** of the conversation, when the page was read */
  version: number;
  /** absent if it has expired, is hidden or is outside the user's membership */
  root?: Message | undefined;
  summary?: ThreadSummary | undefined;
  /** the oldest first */
  replies: Message[];
  /** the range has further replies in the direction of the request */
  more: boolean;
}

/**
 * GetThreads asks for the roots that the user can read and that have replies, the newest root first. The reply is
 * MessageList. One request searches 16,384 sequences, so a page can be empty and have a cursor.
 */
export interface GetThreads {
  conversation: Uint8Array;
  /** of the previous page */
  cursor: number;
  /** 0 means 50, more than 200 means 200 */
  limit: number;
}

/** FollowThread makes a thread's later replies unread and notified for the user. The reply is Done. */
export interface FollowThread {
  conversation: Uint8Array;
  root: number;
  /** stop, until the user replies or is mentioned there; it also reads the thread */
  off: boolean;
}

/**
 * Call acts on a voice or video call, and needs the feature "calls". The reply is CallStatus. See docs/reference/protocol-calls.md.
 *
 * A call is a KIND_TEXT message with the card {"type":"call","video":true}, on which the server sets ANNOTATION_CALL:
 *
 * phase (1)  flags (1)  started (8)  answered (8)  ended (8)  follows (8)
 *
 * The phase is 1 ringing, 2 active, 3 missed, 4 declined or 5 ended. Flag 1 is video, and flag 2 asks the participants of an
 * ended call to start a successor. Numbers are little-endian, and times are microseconds since 1970, or 0.
 */
export interface Call {
  conversation: Uint8Array;
  seq: number;
  action: CallAction;
  /** with start: as in the card, which the server cannot read if it is encrypted */
  video: boolean;
  /** with start: the call that this one continues. It is then active at once, and does not ring */
  follows: number;
  /** with check: this device is in another call */
  busy: boolean;
  /** with check and seq 0: this device cannot decrypt the open call's card, so the call is to move */
  keyless: boolean;
}

export interface CallStatus {
  /** of the call's message */
  seq: number;
  /** of its ANNOTATION_CALL */
  value: Uint8Array;
  /** for check: how much longer this user's devices ring; 0 if they must not */
  ringMs: number;
  /** for start and join: LiveKit's WebSocket URL */
  url: string;
  /** for start and join: valid for 60 seconds */
  token: string;
  /** for the caller's check of a direct call that rings: the other user is in another call */
  busy: boolean;
  /** for check with seq 0: a call is about to continue in a successor; wait, and check again */
  moving: boolean;
}

/**
 * Deletions replaces many pushes of an Amendment with deleted, in a channel or a large group. It counts as one push.
 * A client that does not know it misses a push at the next Check, and finds the deletions by its sync.
 */
export interface Deletions {
  conversation: Uint8Array;
  seqs: number[];
  /** one for each of seqs, ascending */
  versions: number[];
  moderated: boolean;
}

/** ReactionTotals replaces the counts of a message's reactions, whatever its version. Keep the known value of Reaction.mine. */
export interface ReactionTotals {
  seq: number;
  reactions: Reaction[];
}

/** ReadBatch makes 1 to 50 reads in one request. The reply is ReadResults. */
export interface ReadBatch {
  reads: Read[];
}

/** Read has exactly one field. */
export interface Read {
  history?: History | undefined;
  members?: ListMembers | undefined;
  amendments?: GetAmendments | undefined;
}

/** ReadResults answers the first reads of a batch in order: as many as fit into 128 KiB, and at least one. */
export interface ReadResults {
  results: ReadResult[];
}

/** ReadResult is empty if the read failed. The same read as a request of its own returns the error. */
export interface ReadResult {
  page?: Page | undefined;
  members?: Members | undefined;
  amendments?: Amendments | undefined;
}

/** SearchMembers finds people by name among the current members of the user's groups. The reply is FoundMembers. */
export interface SearchMembers {
  /** 1 to 100 characters */
  query: string;
  /** of the previous page */
  cursor: Uint8Array;
}

/** FoundMembers has up to 50 people from a part of the user's groups, the best match first. Another page can repeat a person. */
export interface FoundMembers {
  members: FoundMember[];
  /** of the next page; empty after the last */
  cursor: Uint8Array;
}

export interface FoundMember {
  profile?: Profile | undefined;
  /** a group that both belong to */
  conversation: Uint8Array;
}

/** The values of each enum by number, as JSON names them. */
export const enums: readonly string[] = [
  "KIND_UNSPECIFIED,KIND_TEXT,KIND_IMAGE,KIND_VIDEO,KIND_AUDIO,KIND_DOCUMENT,KIND_CIPHERTEXT,KIND_SYSTEM", // 0 Kind
  "ROLE_NONE,ROLE_MEMBER,ROLE_ADMIN,ROLE_OWNER", // 1 Role
  "PUSH_PROVIDER_NONE,PUSH_PROVIDER_WEB,PUSH_PROVIDER_APNS,PUSH_PROVIDER_APNS_SANDBOX,PUSH_PROVIDER_FCM,PUSH_PROVIDER_FCM_INSTALLATION", // 2 PushProvider
  "AUDIENCE_SHARED,AUDIENCE_EVERYBODY,AUDIENCE_NOBODY", // 3 Audience
  "EVENT_UNSPECIFIED,EVENT_CREATED,EVENT_ADDED,EVENT_REMOVED,EVENT_LEFT,EVENT_ROLE,EVENT_RENAMED,EVENT_DESCRIBED,EVENT_POLICY,EVENT_JOINED,EVENT_TIMER,EVENT_ENCRYPTED,EVENT_ENCRYPTION_RESET,EVENT_FROZEN,EVENT_UNFROZEN,EVENT_PINNED,EVENT_UNPINNED", // 4 EventType
  "CONVERSATION_UNSPECIFIED,CONVERSATION_DIRECT,CONVERSATION_GROUP,CONVERSATION_CHANNEL", // 5 ConversationKind
  "HANDSHAKE_UNSPECIFIED,HANDSHAKE_CREATE,HANDSHAKE_COMMIT,HANDSHAKE_JOIN", // 6 HandshakeType
  "CONTENT_MESSAGE,CONTENT_EDIT,CONTENT_REACTION,CONTENT_NOTE,CONTENT_VOTE,CONTENT_POLL_CLOSE", // 7 ContentType
  "PERMISSION_READ,PERMISSION_SEND,PERMISSION_ATTACH,PERMISSION_REACT,PERMISSION_EDIT,PERMISSION_DELETE,PERMISSION_MENTION_EVERYONE,PERMISSION_ADD_MEMBERS,PERMISSION_INVITE,PERMISSION_DESCRIBE,PERMISSION_SET_METADATA,PERMISSION_SET_TIMER,PERMISSION_LEAVE,PERMISSION_DELETE_ANY,PERMISSION_REMOVE_MEMBERS,PERMISSION_SET_ROLES,PERMISSION_SET_POLICY,PERMISSION_FREEZE,PERMISSION_SILENCE,PERMISSION_SET_SLOW_MODE,PERMISSION_SET_PERMISSIONS,PERMISSION_PIN,PERMISSION_THREAD,PERMISSION_POLL,PERMISSION_CALL", // 8 Permission
  "ANNOTATION_UNSPECIFIED,ANNOTATION_PIN,ANNOTATION_VOTE,ANNOTATION_CLOSED,ANNOTATION_THREAD,ANNOTATION_CALL,ANNOTATION_CALL_ANSWER", // 9 AnnotationType
  "CALL_ACTION_UNSPECIFIED,CALL_ACTION_START,CALL_ACTION_JOIN,CALL_ACTION_DECLINE,CALL_ACTION_LEAVE,CALL_ACTION_CHECK", // 10 CallAction
  "REASON_UNSPECIFIED,NOT_YOURS,HIDDEN,EXPIRED,REPLIES", // 11 WithheldReason
];
export const KIND = 0;
export const ROLE = 1;
export const PUSHPROVIDER = 2;
export const AUDIENCE = 3;
export const EVENTTYPE = 4;
export const CONVERSATIONKIND = 5;
export const HANDSHAKETYPE = 6;
export const CONTENTTYPE = 7;
export const PERMISSION = 8;
export const ANNOTATIONTYPE = 9;
export const CALLACTION = 10;
export const WITHHELDREASON = 11;

/** The fields of each message; see codec.ts. */
export const messages: readonly string[] = [
  "id u,send ?m1,acknowledge ?m8,history ?m10,sync ?m11,create ?m12,members ?m13,changeMembers ?m14,setRole ?m15,prefer ?m16,state ?m34,findSent ?m35,rename ?m36,presence ?m37,watch ?m38,typing ?m39,devices ?m40,revokeDevice ?m41,profiles ?m46,setProfile ?m48,edit ?m2,delete ?m3,react ?m5,amendments ?m6,edits ?m7,describe ?m17,invite ?m19,takeBackInvite ?m20,invites ?m21,lookAtInvite ?m22,join ?m23,list ?m24,badge ?m25,block ?m26,report ?m27,upload ?m28,download ?m33,searchUsers ?m47,setPush ?m43,push ?m44,publishKeys ?m97,claimKeys ?m100,group ?m102,commit ?m106,groupLog ?m107,putUserFile ?m29,getUserFile ?m30,listUserFiles ?m31,deleteUserFiles ?m32,withdrawDevice ?m42,setDeviceList ?m115,getDeviceLists ?m116,sendNote ?m110,searchMessages ?m87,forwardFile ?m90,appendText ?m91,finishText ?m93,stopText ?m94,getText ?m95,sendDirectNote ?m111,directNotes ?m112,control ?m131,silence ?m132,annotate ?m135,pinnedMessages ?m139,voters ?m141,thread ?m145,threads ?m147,followThread ?m148,call ?m149,readBatch ?m153,searchMembers ?m157,readOnly b", // 0 Request
  "conversation y,stream f,number u,kind e0,text s,data y,replyTo l,forwarded b,mentions *s,media *y,metadata s,streaming b,card s,mentionsEveryone b,markdown b,thread l,threadOnly b", // 1 Send
  "conversation y,seq l,text s,data y,card ?s", // 2 Edit
  "conversation y,ranges *m4,forEveryone b", // 3 Delete
  "from l,to l", // 4 SeqRange
  "conversation y,seq l,emoji s,data y", // 5 React
  "conversation y,from l,to l,since l", // 6 GetAmendments
  "conversation y,seq l", // 7 GetEdits
  "marks *m9", // 8 Acknowledge
  "conversation y,delivered l,read l,thread l,timelineOnly b,allThreads b", // 9 Mark
  "conversation y,from l,to l,backward b,limit u,timelineLimit u", // 10 History
  "cursor y,limit u", // 11 Sync
  "peer s,title s,members *s,channel b,key s,metadata s,openHistory b", // 12 Create
  "conversation y", // 13 ListMembers
  "conversation y,add *s,remove *s,shareHistory b,ban *s,unban *s,banUntil l,deleteMessages b", // 14 ChangeMembers
  "conversation y,user s,role e1", // 15 SetRole
  "conversation y,muteUntil ?l,markUnread ?b,archive ?b,pin ?b", // 16 Prefer
  "conversation y,description ?s,picture ?s,policy ?m18,timer ?u,metadata ?s,encrypt b", // 17 Describe
  "adminsSend b,membersAdd b,membersEdit b,openHistory b", // 18 Policy
  "conversation y,expires l,uses u", // 19 Invite
  "code s", // 20 TakeBackInvite
  "conversation y", // 21 ListInvites
  "code s", // 22 LookAtInvite
  "code s,externalId s", // 23 Join
  "cursor y,limit u,archived b", // 24 GetList
  "", // 25 GetBadge
  "user s,off b", // 26 Block
  "conversation y,seqs *l,reason s,quotes *s", // 27 Report
  "conversation y,size l,type s,sha256 y", // 28 Upload
  "name s,size l,sha256 y", // 29 PutUserFile
  "name s", // 30 GetUserFile
  "prefix s,after s", // 31 ListUserFiles
  "name s", // 32 DeleteUserFiles
  "conversation y,media y", // 33 Download
  "conversation y,externalId s", // 34 GetState
  "conversation y,stream f,number u", // 35 FindSent
  "conversation y,title s", // 36 Rename
  "users *s", // 37 GetPresence
  "conversations *y", // 38 Watch
  "conversation y,active b,user s", // 39 Typing
  "", // 40 ListDevices
  "device y", // 41 RevokeDevice
  "", // 42 WithdrawDevice
  "provider e2,address s,p256dh y,auth y,hidePreview b,dataOnly b,9 topic s,topicAddress s", // 43 SetPush
  "", // 44 GetPush
  "web b,apns b,fcm b,webKey y,provider e2,address s,hidePreview b,dataOnly b,11 topic s", // 45 PushSettings
  "users *s", // 46 GetProfiles
  "query s,limit u", // 47 SearchUsers
  "name ?s,picture ?s,lastSeenTo ?e3,hideReads ?b", // 48 SetProfile
  "replyTo u,error ?m50,sent ?m51,done ?m52,page ?m70,syncPage ?m82,state ?m73,members ?m75,presences ?m77,15 devices ?m79,profiles ?m81,20 amendments ?m57,edits ?m59,invites ?m61,invited ?m62,listPage ?m63,badge ?m64,ticket ?m65,28 pushSettings ?m45,keyStatus ?m98,keyPackages ?m101,group ?m103,groupLog ?m108,userFiles ?m66,deviceLists ?m117,searchPage ?m88,appended ?m92,textPart ?m96,directNotes ?m113,messageList ?m140,voters ?m142,threadPage ?m146,callStatus ?m150,45 readResults ?m155,foundMembers ?m158,10 message ?m53,marks ?m69,19 amendment ?m55,27 expired ?m58,43 deletions ?m151,17 typing ?m39,12 welcome ?m83,check ?m84,goingAway ?m85,18 tokenExpiring ?m86", // 49 ServerMessage
  "code u,name s,message s,expected u,retryAfterMs u", // 50 Error
  "seq l,version l,at l", // 51 Sent
  "", // 52 Done
  "conversation y,seq l,ordinal l,version l,from s,stream f,number u,kind e0,at l,text s,data y,event ?m68,replyTo l,forwarded b,mentions *s,media *y,imported l,22 metadata s,streaming b,card s,notice b,silent b,mentionsEveryone b,markdown b,30 thread l,threadOnly b,18 amended l,editedAt l,deleted b,reactions *m54,29 failed b,32 annotations *m136,moderated b,fromName s,fromPicture s,fromStaff b", // 53 Message
  "emoji s,count u,mine b,users *s", // 54 Reaction
  "conversation y,seq l,version l,deleted b,editedAt l,body ?m56,reactions *m54,by s,emoji s,annotations *m136,own e9,thread l,moderated b,totals *m152", // 55 Amendment
  "text s,data y,at l,card s,failed b", // 56 Body
  "conversation y,version l,from l,to l,amendments *m55,hidden *m4", // 57 Amendments
  "conversation y,version l,ranges *m4", // 58 Expired
  "bodies *m56", // 59 Edits
  "code s,expires l,left u,by s", // 60 InviteCode
  "invites *m60", // 61 Invites
  "conversation y,kind e5,title s,description s,picture s,members u", // 62 Invited
  "pinned *m73,states *m73,cursor y", // 63 ListPage
  "unread l,conversations u,mentions u,threads u,total l,unreadBlocked l", // 64 Badge
  "media y,url s,expires l", // 65 Ticket
  "files *m67,more b,used l,quota l", // 66 UserFiles
  "name s,size l,sha256 y,at l", // 67 UserFile
  "type e4,users *s,role e1,title s,policy ?m18,timer u,byOperator b,seq l", // 68 Event
  "conversation y,version l,user s,delivered l,read l", // 69 MarksChanged
  "conversation y,last l,version l,from l,to l,items *m71", // 70 Page
  "message ?m53,withheld ?m72", // 71 Item
  "from l,to l,reason e11,roots *l", // 72 Withheld
  "conversation y,kind e5,title s,last l,version l,changed l,role e1,delivered l,read l,unread l,ordinal l,readOrdinal l,own l,ownAtRead l,markedUnread b,mutedUntil l,peer ?m74,left b,gone l,amended l,active l,mentions u,archived b,pinned b,blocked b,picture s,policy ?m18,members u,description s,preview ?m53,timer u,metadata s,externalId s,encryptedSince l,groupEntries l,deleted b,backendOwned b,controls ?m133,may u,silencedUntil l,mayAfterSilence u,pins *l,threads *m144,unreadBlocked l,removed b,call l,mentionedIn *l", // 73 State
  "user s,role e1,delivered l,read l,name s,picture s,service b,silencedUntil l", // 74 Member
  "members *m74", // 75 Members
  "user s,online b,lastSeen l,hidden b", // 76 Presence
  "presences *m76,degraded b", // 77 Presences
  "device y,name s,platform s,created l,lastSeen l,online b,current b,push e2,key y,checksReadOnly b", // 78 Device
  "devices *m78", // 79 Devices
  "user s,name s,picture s,lastSeenTo e3,hideReads b,metadata s,service b", // 80 Profile
  "profiles *m80", // 81 Profiles
  "states *m73,cursor y,more b,authoritative b,unavailable b,incarnation f", // 82 SyncPage
  "user s,stream f,incarnation f,heartbeatMs u,bodyMax u,frameMax u,requestsMax u,device y,tokenExpiresInMs l,cannotEncrypt b,cannotSetName b,features *s,cannotCreate b,editWindowMs l,deleteWindowMs l,readOnly b", // 83 Welcome
  "pushes l", // 84 Check
  "retryAfterMs u", // 85 GoingAway
  "expiresInMs u", // 86 TokenExpiring
  "query s,conversation y,sender s,kind e0,since l,until l,cursor y,limit u,archive b,kinds *e0", // 87 SearchMessages
  "hits *m89,cursor y,encrypted *y,archived b,unavailable b,reached l", // 88 SearchPage
  "message ?m53,text s,ranges *u", // 89 Hit
  "conversation y,source y,media y", // 90 ForwardFile
  "conversation y,seq l,offset u,text s", // 91 AppendText
  "size u,stop b", // 92 Appended
  "conversation y,seq l,text s,failed b", // 93 FinishText
  "conversation y,seq l", // 94 StopText
  "conversation y,seq l", // 95 GetText
  "conversation y,seq l,offset u,text s", // 96 TextPart
  "serial l,oneTime *y,lastResort y", // 97 PublishKeys
  "signatureKey y,serial l,oneTime u,expires l,now l", // 98 KeyStatus
  "user s,device y,signatureKey y", // 99 DeviceKey
  "conversation y,devices *m99", // 100 ClaimKeys
  "packages *y", // 101 KeyPackages
  "conversation y", // 102 GetGroup
  "version l,stale b,latest ?m109,devices *m99,remove *y,now l", // 103 Group
  "data y,media y", // 104 Part
  "type e6,version l,group y,epoch l,commit ?m104,welcome ?m104,tree ?m104,groupInfo y,signatureKey y,roster y,count l,incarnation f", // 105 Handshake
  "conversation y,handshake ?m105,add *y,remove *y,more b", // 106 Commit
  "conversation y,from l,welcome b,notes b,annotations b", // 107 GetGroupLog
  "entries *m109,next l,more b,last l,handshakes l", // 108 GroupLog
  "number l,after l,at l,from s,handshake ?m105,seq l,data y,note b,delivered l", // 109 Entry
  "conversation y,data y", // 110 SendNote
  "conversation y,user s,data y,seq l,device y", // 111 SendDirectNote
  "after l,delete *l", // 112 GetDirectNotes
  "notes *m114,more b,last l", // 113 DirectNotes
  "at l,conversation y,from s,device y,answer b,data y,list y", // 114 DirectNote
  "list y,version l", // 115 SetDeviceList
  "conversation y,users *s", // 116 GetDeviceLists
  "lists *m118", // 117 DeviceLists
  "user s,list y,version l", // 118 DeviceList
  "type e7,kind e0,text s,data y,metadata s,replyTo l,forwarded b,mentions *s,files *m120,target y,replyDigest y,timer u,note ?m122,card s,mentionsEveryone b,markdown b,thread l,threadDigest y,threadOnly b", // 119 Content
  "media y,key y,sha256 y,type s", // 120 FileKey
  "from l,to l", // 121 Span
  "have *m121,want *m121,recipient s,resend ?m123,unseen *m121,handovers y,read l,wantResponses *m121", // 122 Note
  "recipient s,declined *m121,data y,part u,parts u", // 123 Resend
  "header ?m125,accounts y,backup ?m126,part ?m127,conversation ?m128,message ?m129", // 124 ArchiveRecord
  "version u,secret y,user y,name s,number l,at l", // 125 ArchiveHeader
  "recipient s,secret y", // 126 ArchiveBackup
  "name s,sha256 y,size l,messages l", // 127 ArchivePart
  "conversation y,encryptedSince l,peer y,ledger y", // 128 ArchiveConversation
  "seq l,at l,sender y,digest y,content ?m119,audience y,amendments *m130,confirmed b,annotations *m130,lateUsers *y", // 129 ArchiveMessage
  "sender y,digest y,content ?m119,at l,audience y", // 130 ArchiveAmendment
  "conversation y,frozen ?b,slowMode ?u,permissions *m134,public ?b,maxLength ?u,joinedBefore ?l", // 131 Control
  "conversation y,user s,until l", // 132 Silence
  "frozen b,frozenByBackend b,slowMode u,permissions *m134,locked b,followThreads b,public b,maxLength u,joinedBefore l", // 133 Controls
  "permission e8,role e1,nobody b", // 134 Override
  "conversation y,seq l,type e9,value y,data y", // 135 Annotate
  "type e9,value y,count u,tallies *m137,mine y,encrypted *m138,incomplete b,thread ?m143", // 136 Annotation
  "count u,users *s", // 137 Tally
  "user s,digest y", // 138 EncryptedValue
  "conversation y,cursor l", // 139 GetPinnedMessages
  "conversation y,version l,messages *m53,cursor l", // 140 MessageList
  "conversation y,seq l,option u,cursor y,limit u", // 141 GetVoters
  "users *s,cursor y", // 142 Voters
  "replies u,last l,lastAt l,authors *s,following b", // 143 ThreadSummary
  "root l,first l,last l,unread u,mentions u", // 144 UnreadThread
  "conversation y,root l,from l,to l,backward b,limit u", // 145 GetThread
  "conversation y,version l,root ?m53,summary ?m143,replies *m53,more b", // 146 ThreadPage
  "conversation y,cursor l,limit u", // 147 GetThreads
  "conversation y,root l,off b", // 148 FollowThread
  "conversation y,seq l,action e10,video b,follows l,busy b,keyless b", // 149 Call
  "seq l,value y,ringMs u,url s,token s,busy b,moving b", // 150 CallStatus
  "conversation y,seqs *l,versions *l,moderated b", // 151 Deletions
  "seq l,reactions *m54", // 152 ReactionTotals
  "reads *m154", // 153 ReadBatch
  "history ?m10,members ?m13,amendments ?m6", // 154 Read
  "results *m156", // 155 ReadResults
  "page ?m70,members ?m75,amendments ?m57", // 156 ReadResult
  "query s,cursor y", // 157 SearchMembers
  "members *m159,cursor y", // 158 FoundMembers
  "profile ?m80,conversation y", // 159 FoundMember
];

/** The messages that stand in no other, by their place above. */
export const roots = {
  Request: 0,
  ServerMessage: 49,
  Content: 119,
  ArchiveRecord: 124,
} as const;

export interface Roots {
  Request: Request;
  ServerMessage: ServerMessage;
  Content: Content;
  ArchiveRecord: ArchiveRecord;
}
