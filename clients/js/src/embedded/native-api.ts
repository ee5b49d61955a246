// The whole SDK as flat methods on plain data. generate/model.mjs reads NativeApi and its comments.
// A method without a comment gets that of the TypeScript method with its name.
import type { ConversationId, DataKind, Draft, MediaId, PushApi, Range, SendOptions, StreamedReply, UploadOptions } from "../api.js";
import type { FileDetails, SendFileOptions } from "../attachment-api.js";
import type { CallState } from "../call-api.js";
import type { Account, DevicesApi, Progress, TransferOptions } from "../encryption-api.js";
import type { DownloadOptions, HostClient, LocalFile, NotificationTexts, PushNotification } from "../host/host.js";
import type { TimelineState } from "../timeline-api.js";
import type {
  ClientState,
  ControlChange,
  ConversationChanges,
  DescriptionChange,
  EditOptions,
  Event,
  FileProgress,
  JsonText,
  LinkCard,
  MatchRange,
  OpenOptions,
  OutgoingFile,
  PushAddress,
  SearchOptions,
  SearchResult,
} from "./native-types.js";

/** The `this` of a method. One that reports progress names the type. */
export interface Call<P = never> {
  readonly signal: AbortSignal;
  readonly progress: (value: P) => void;
}

/** The methods that cross unchanged, by the object that has them. */
export const direct = {
  client: [
    "conversations",
    "conversation",
    "previews",
    "list",
    "badge",
    "serverTime",
    "findConversation",
    "drafts",
    "forward",
    "stopReply",
    "retryReply",
    "messages",
    "history",
    "edits",
    "editCaption",
    "deleteForEveryone",
    "react",
    "supports",
    "pinMessage",
    "pinnedMessages",
    "sendPoll",
    "vote",
    "closePoll",
    "voters",
    "markThreadRead",
    "followThread",
    "threads",
    "threadSummary",
    "report",
    "url",
    "pictureUrl",
    "markRead",
    "markUnread",
    "archive",
    "pin",
    "block",
    "createDirect",
    "createGroup",
    "createChannel",
    "rename",
    "description",
    "govern",
    "setTimer",
    "addMembers",
    "removeMembers",
    "leave",
    "setRole",
    "members",
    "invite",
    "invitations",
    "takeBackInvitation",
    "lookAtInvitation",
    "join",
    "joinRoom",
    "endVisit",
    "ban",
    "unban",
    "presence",
    "watch",
    "typing",
    "devices",
    "revoke",
    "profiles",
    "searchUsers",
    "searchMembers",
    "findMention",
    "setProfile",
    "reconnect",
    "pause",
    "drainOutbox",
    "resume",
    "close",
    "erase",
    "logOut",
  ],
  encryption: [
    "status",
    "safetyNumber",
    "verify",
    "unverify",
    "account",
    "resetIdentity",
    "linkCode",
    "describeLink",
    "linkNumber",
    "requireCodeConfirmation",
    "confirmRecoveryCode",
    "disableBackup",
    "resendRequests",
    "approveResend",
    "lacking",
    "excluded",
  ],
  push: ["remove", "settings"],
} as const;

/** The methods that need no open client. */
export interface StaticApi {
  /** Deletes the stores in a directory that no client has open: for logging out when opening fails. */
  eraseDirectory(directory: string, markerDirectory?: string): Promise<void>;
  /**
   * Call it after `store_broken`, while no client is open, with the values that the client is opened with. It replaces damaged
   * databases with empty ones, keeps the outbox if that is readable, and returns the replaced paths.
   */
  repairDirectory(directory: string, markerDirectory?: string, installation?: string): Promise<string[]>;
  /** Returns what to display for a push payload, or nothing if the payload is not Parley's. */
  notificationOf(payload: JsonText, texts?: NotificationTexts): PushNotification | undefined;
  /** Returns the parts of a text that match a search query. */
  matchRanges(query: string, text: string): MatchRange[];
}

type FileMessageOptions = Omit<SendFileOptions, "caption">;

/** The methods whose TypeScript form has unions, callbacks, signals or objects with methods. */
export interface AdaptedApi {
  /**
   * Adds a text message to the outbox, and returns when it is stored on this device, also while offline. After `outbox_full`,
   * `too_large` or `store_full`, nothing was stored.
   */
  send(id: ConversationId, text: string, options?: SendOptions): Promise<Draft>;
  /** Adds a message of another kind than text to the outbox, as `send` does. */
  sendData(id: ConversationId, kind: DataKind, data: Uint8Array, options?: SendOptions): Promise<Draft>;
  sendFile(id: ConversationId, path: string, caption?: string, details?: FileDetails, options?: FileMessageOptions): Promise<Draft>;
  /** Adds bytes to the outbox as a file. Give it a `name` or a `type`. */
  sendFileBytes(
    id: ConversationId,
    data: Uint8Array,
    caption?: string,
    details?: FileDetails,
    options?: FileMessageOptions,
  ): Promise<Draft>;
  sendFiles(id: ConversationId, files: readonly OutgoingFile[], caption?: string, options?: FileMessageOptions): Promise<Draft>;
  resend(draftId: string): Promise<Draft>;
  discard(draftId: string): Promise<void>;
  sendFirst(draftId: string): Promise<void>;
  /** Replaces the text of one of the user's own messages. Without a connection, the edit is queued. */
  edit(id: ConversationId, seq: number, text: string, options?: EditOptions): Promise<void>;
  /** Replaces the data of one of the user's own messages. */
  editData(id: ConversationId, seq: number, data: Uint8Array, options?: EditOptions): Promise<void>;
  /** Deletes messages on all of the user's devices. The user must have read them. */
  deleteForMe(id: ConversationId, seqs: readonly number[]): Promise<void>;
  /** Deletes a range of messages on all of the user's devices. The user must have read them. */
  deleteRangeForMe(id: ConversationId, range: Range): Promise<void>;
  /** Mutes a conversation on all of the user's devices until a time. Without a time, it unmutes. */
  mute(id: ConversationId, until: Date | undefined): Promise<void>;
  /** Changes a conversation's description, picture or metadata, or turns on encryption. */
  describe(id: ConversationId, change: DescriptionChange): Promise<void>;
  control(id: ConversationId, change: ControlChange): Promise<void>;
  /** Stops a member of a lower role from writing until a time. Without a time, it ends the silence. */
  silence(id: ConversationId, user: string, until: Date | undefined): Promise<void>;
  /**
   * Has the server fetch a link, and returns the card to pass to `send`. There is none after a failure, or in an encrypted
   * conversation without `evenIfEncrypted`, because the server learns the URL.
   */
  previewLink(id: ConversationId, url: string, evenIfEncrypted?: boolean): Promise<LinkCard | undefined>;
  search(this: Call, query: string, options?: SearchOptions): Promise<SearchResult>;
  readNotification(payload: JsonText, texts?: NotificationTexts): Promise<PushNotification | undefined>;

  /**
   * Uploads a file, encrypted if the conversation is, and returns the ID to send in `media`. `type` is a media type such as
   * image/jpeg, by default that of the path's extension. It needs a connection and is not retried.
   */
  upload(this: Call<FileProgress>, id: ConversationId, path: string, type?: string): Promise<MediaId>;
  /** Uploads bytes as `upload` uploads a file. */
  uploadBytes(this: Call<FileProgress>, id: ConversationId, data: Uint8Array, type?: string): Promise<MediaId>;
  uploadPicture(this: Call<FileProgress>, path: string, type?: string): Promise<string>;
  uploadGroupPicture(this: Call<FileProgress>, id: ConversationId, path: string, type?: string): Promise<string>;
  download(this: Call<FileProgress>, id: ConversationId, media: MediaId): Promise<LocalFile>;

  events(this: Call): AsyncIterable<Event>;
  /** The events of one conversation from now on. A slow consumer loses nothing: waiting events are merged. */
  subscribe(this: Call, id: ConversationId): AsyncIterable<Event>;
  /** The list of conversations, and then its changes. */
  conversationChanges(this: Call): AsyncIterable<ConversationChanges>;
  /** The drafts of a conversation, now and after each change. */
  draftLists(this: Call, id: ConversationId): AsyncIterable<readonly Draft[]>;

  /**
   * The rows of a chat screen, now and after each change: up to 200 consecutive messages, and the drafts. It opens at the sequence
   * `around`, or at the newest message. With `thread`, it has that root and its replies. With `collapseThreads`, it leaves out
   * thread-only replies: mark it with `timelineOnly`.
   */
  timeline(this: Call, id: ConversationId, around?: number, thread?: number, collapseThreads?: boolean): AsyncIterable<TimelineState>;
  /** Adds a page of older messages to the conversation's open timelines, or to those of a `thread`. */
  loadOlder(id: ConversationId, thread?: number): Promise<void>;
  /** Adds a page of newer messages to the conversation's open timelines, or to those of a `thread`. */
  loadNewer(id: ConversationId, thread?: number): Promise<void>;
  /** Moves the conversation's open timelines, or those of a `thread`, to a sequence or to the newest message. */
  jumpTo(id: ConversationId, seq?: number, thread?: number): Promise<void>;

  streamReply(id: ConversationId, extras?: Omit<SendOptions, "forwarded" | "key" | "card" | "mentionsEveryone">): number;
  /** Returns the reply's sequence once its placeholder is stored, or 0 if only the final text is sent. */
  replySeq(reply: number): Promise<number>;
  /** Adds text to the reply. It fails with `too_large` for a part that does not fit. */
  replyAppend(reply: number, text: string): void;
  /** Stores the reply, by default with all that was appended. After a failure it can be called again. */
  replyFinish(reply: number, text?: string): Promise<void>;
  /** Ends the reply as failed, with all that was appended. */
  replyFail(reply: number): Promise<void>;
  /** Waits, and returns true when a reader stops the reply, or false when it is finished. It fails if the server refuses the reply. */
  replyStopped(reply: number): Promise<boolean>;

  /** The calls that ring and the current call, now and after each change. Pass its `access` to LiveKit's SDK. */
  callStates(this: Call): AsyncIterable<CallState>;
  /** Calls a conversation, or joins its open call. Success leaves any other call. */
  startCall(id: ConversationId, video?: boolean): Promise<void>;
  /** Answers or joins a conversation's open call. Success leaves any other call. Fails with `too_late` if there is none. */
  joinCall(id: ConversationId): Promise<void>;
  /** Stops the ringing on all of the user's devices, and ends a direct call. */
  declineCall(id: ConversationId): Promise<void>;
  /** Hangs up. */
  leaveCall(): Promise<void>;
  /** Call it when LiveKit has disconnected. The current call then gets a new `access`, or ends. */
  rejoinCall(): Promise<void>;

  "push.set"(address: PushAddress): Promise<void>;
  /** This device's place in the user's account, now and whenever it may have changed. */
  "encryption.accounts"(this: Call): AsyncIterable<Account>;
  /**
   * On a new device: waits until a history has arrived, imports none of it, and returns the six digits to show. If the user sees the
   * same on the other device, call `awaitLink`, and otherwise `declineLink`. If an import was interrupted, it completes that, and
   * returns nothing.
   */
  "encryption.awaitLinkOffer"(this: Call<Progress>): Promise<string | undefined>;
  /** After `awaitLinkOffer`: deletes the history that has arrived, and makes the link code void. */
  "encryption.declineLink"(this: Call): Promise<void>;
  "encryption.awaitLink"(this: Call<Progress>): Promise<void>;
  "encryption.link"(this: Call<Progress>, code: string): Promise<void>;
  "encryption.enableBackup"(this: Call<Progress>): Promise<string>;
  "encryption.backUp"(this: Call<Progress>): Promise<void>;
  "encryption.restore"(this: Call<Progress>, code: string): Promise<void>;
  "encryption.revokeDevice"(this: Call<Progress>, device: string): Promise<string | undefined>;
}

type Grouped<G extends string, T> = { [K in keyof T & string as `${G}.${K}`]: T[K] };

export type NativeApi = {
  /** Opens the stores and starts to connect. It does not wait for a connection. */
  open(options: OpenOptions): Promise<void>;
} & Pick<HostClient, (typeof direct.client)[number]> &
  Grouped<"encryption", Pick<DevicesApi, (typeof direct.encryption)[number]>> &
  Grouped<"push", Pick<PushApi, (typeof direct.push)[number]>> &
  AdaptedApi &
  StaticApi;

/** Fails to compile, and names the member, unless `T` is empty. */
type None<T extends never> = T;
type BrowserOnly = "leader" | "durable";
/** These cross as `ClientState`, as groups of methods, or as streams. */
type Reshaped = keyof ClientState | "encryption" | "push" | "on" | "encryption.onAccount";
type Members = keyof HostClient | `encryption.${keyof DevicesApi}` | `push.${keyof PushApi}`;

/** A new member of the TypeScript API must be bridged, or listed above. So must a new option of the calls that are adapted by hand. */
export type Unbridged = [
  None<Exclude<Members, keyof NativeApi | BrowserOnly | Reshaped>>,
  None<Exclude<keyof StreamedReply, "seq" | "text" | "signal" | "append" | "finish" | "fail">>,
  None<Exclude<keyof UploadOptions | keyof DownloadOptions, "type" | "progress" | "signal">>,
  None<Exclude<keyof TransferOptions, "onProgress" | "signal">>,
];
