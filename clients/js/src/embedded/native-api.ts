// The whole SDK as flat methods on plain data. generate/model.mjs reads NativeApi, and generate/docs.mjs documents it.
import type { ConversationId, DataKind, Draft, MediaId, PushApi, Range, SendOptions, StreamedReply, UploadOptions } from "../api.js";
import type { FileDetails, SendFileOptions } from "../attachment-api.js";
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
    "presence",
    "watch",
    "typing",
    "devices",
    "revoke",
    "profiles",
    "searchUsers",
    "setProfile",
    "reconnect",
    "pause",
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
  eraseDirectory(directory: string, markerDirectory?: string): Promise<void>;
  repairDirectory(directory: string, markerDirectory?: string, installation?: string): Promise<string[]>;
  notificationOf(payload: JsonText, texts?: NotificationTexts): PushNotification | undefined;
  matchRanges(query: string, text: string): MatchRange[];
}

type FileMessageOptions = Omit<SendFileOptions, "caption">;

/** The methods whose TypeScript form has unions, callbacks, signals or objects with methods. */
export interface AdaptedApi {
  send(id: ConversationId, text: string, options?: SendOptions): Promise<Draft>;
  sendData(id: ConversationId, kind: DataKind, data: Uint8Array, options?: SendOptions): Promise<Draft>;
  sendFile(id: ConversationId, path: string, caption?: string, details?: FileDetails, options?: FileMessageOptions): Promise<Draft>;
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
  edit(id: ConversationId, seq: number, text: string, options?: EditOptions): Promise<void>;
  editData(id: ConversationId, seq: number, data: Uint8Array, options?: EditOptions): Promise<void>;
  deleteForMe(id: ConversationId, seqs: readonly number[]): Promise<void>;
  deleteRangeForMe(id: ConversationId, range: Range): Promise<void>;
  mute(id: ConversationId, until: Date | undefined): Promise<void>;
  describe(id: ConversationId, change: DescriptionChange): Promise<void>;
  control(id: ConversationId, change: ControlChange): Promise<void>;
  silence(id: ConversationId, user: string, until: Date | undefined): Promise<void>;
  previewLink(id: ConversationId, url: string, evenIfEncrypted?: boolean): Promise<LinkCard | undefined>;
  search(this: Call, query: string, options?: SearchOptions): Promise<SearchResult>;
  readNotification(payload: JsonText, texts?: NotificationTexts): Promise<PushNotification | undefined>;

  upload(this: Call<FileProgress>, id: ConversationId, path: string, type?: string): Promise<MediaId>;
  uploadBytes(this: Call<FileProgress>, id: ConversationId, data: Uint8Array, type?: string): Promise<MediaId>;
  uploadPicture(this: Call<FileProgress>, path: string, type?: string): Promise<string>;
  uploadGroupPicture(this: Call<FileProgress>, id: ConversationId, path: string, type?: string): Promise<string>;
  download(this: Call<FileProgress>, id: ConversationId, media: MediaId): Promise<LocalFile>;

  events(this: Call): AsyncIterable<Event>;
  subscribe(this: Call, id: ConversationId): AsyncIterable<Event>;
  conversationChanges(this: Call): AsyncIterable<ConversationChanges>;
  draftLists(this: Call, id: ConversationId): AsyncIterable<readonly Draft[]>;

  timeline(this: Call, id: ConversationId, around?: number, thread?: number, collapseThreads?: boolean): AsyncIterable<TimelineState>;
  loadOlder(id: ConversationId, thread?: number): Promise<void>;
  loadNewer(id: ConversationId, thread?: number): Promise<void>;
  jumpTo(id: ConversationId, seq?: number, thread?: number): Promise<void>;

  streamReply(id: ConversationId, extras?: Omit<SendOptions, "forwarded" | "key" | "card" | "mentionsEveryone">): number;
  replySeq(reply: number): Promise<number>;
  replyAppend(reply: number, text: string): void;
  replyFinish(reply: number, text?: string): Promise<void>;
  replyFail(reply: number): Promise<void>;
  replyStopped(reply: number): Promise<boolean>;

  "push.set"(address: PushAddress): Promise<void>;
  "encryption.accounts"(this: Call): AsyncIterable<Account>;
  "encryption.awaitLink"(this: Call<Progress>): Promise<void>;
  "encryption.link"(this: Call<Progress>, code: string): Promise<void>;
  "encryption.enableBackup"(this: Call<Progress>): Promise<string>;
  "encryption.backUp"(this: Call<Progress>): Promise<void>;
  "encryption.restore"(this: Call<Progress>, code: string): Promise<void>;
  "encryption.revokeDevice"(this: Call<Progress>, device: string): Promise<string | undefined>;
}

type Grouped<G extends string, T> = { [K in keyof T & string as `${G}.${K}`]: T[K] };

export type NativeApi = { open(options: OpenOptions): Promise<void> } & Pick<HostClient, (typeof direct.client)[number]> &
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
