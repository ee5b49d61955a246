// What a platform implements to run the SDK, and what it gets in return. See docs/sdk/phones.md.
import type { ConversationId, MediaId, Options, UploadOptions, UserId, WebSocketConstructor } from "../api.js";
import type { Client } from "../client.js";
import type { SqlDriver, SqliteOptions } from "../sqlite/driver.js";

export type { SqlDatabase, SqlValue } from "../sqlite/driver.js";

/** The services of a platform. Timers are the global `setTimeout` family. */
export interface Host extends SqlDriver {
  readonly webSocket: WebSocketConstructor;
  /** Returns up to 65,536 cryptographically secure random bytes. */
  random(size: number): Uint8Array;
  sha256(bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
  readonly files: HostFiles;
  /** Returns a new, empty instance of `mls.wasm`. Without it, encryption reports `unsupported`. */
  readonly mls?: (() => MlsInstance | Promise<MlsInstance>) | undefined;
}

/** An instance of `mls.wasm`. The host supplies its one import, `host.random(address, size)`. */
export interface MlsInstance {
  /**
   * Copies the request to the address `reserve(request.length)` and calls `run()`. That returns the address of a
   * 32-bit little-endian length. The result is a copy of that many bytes after it. Throws if the module traps.
   */
  call(request: Uint8Array): Uint8Array;
  /** Frees the instance. */
  close(): void;
}

/**
 * Files, by absolute path without a `file:` scheme. A call that writes a file replaces it, and the SDK removes it after a failure.
 * An error's `code` is `ENOSPC` if the disk is full, and `ENOENT` if a file is missing.
 */
export interface HostFiles {
  /** Creates a directory and its parents, unless it exists. */
  makeDirectory(path: string): Promise<void>;
  /** Deletes a file, or a directory with its contents. A missing path is not an error. */
  remove(path: string): Promise<void>;
  /** Moves a file within the client's directories. Where the platform can, it syncs the file first and its new directory afterwards. */
  rename(from: string, to: string): Promise<void>;
  /** Without it, `sendFile` copies through memory. */
  copy?(from: string, to: string): Promise<void>;
  /** Returns a file's size. Without it, the SDK calls `digest`. */
  size?(path: string): Promise<number>;
  read(path: string): Promise<Uint8Array>;
  write(path: string, bytes: Uint8Array): Promise<void>;
  /** Returns a range that is within a file. Without it and `writeAt`, `sendFile` reads a whole video to remove its position. */
  readAt?(path: string, offset: number, size: number): Promise<Uint8Array>;
  /** Overwrites a range that is within a file, and keeps the rest. */
  writeAt?(path: string, offset: number, bytes: Uint8Array): Promise<void>;
  digest(path: string): Promise<{ readonly size: number; readonly sha256: Uint8Array }>;
  /** AES-256-GCM with a nonce of 12 zero bytes and no associated data. The 16-byte tag follows the ciphertext. */
  encrypt(from: string, to: string, key: Uint8Array): Promise<void>;
  /** Reverses `encrypt`. Resolves with false if the tag is wrong. */
  decrypt(from: string, to: string, key: Uint8Array): Promise<boolean>;
  /** Sends a file by HTTP PUT with `Content-Type` and `Content-Length`, and resolves with the status, whatever it is. */
  upload(url: string, path: string, type: string, transfer: Transfer): Promise<number>;
  /**
   * Saves the body of an HTTP GET, following redirects and using no cache. `type` is the `Content-Type`, or empty.
   * It resolves for every status; the file matters only for 200 and 206. After a failure, the file keeps what has arrived.
   * Only a host with `request` gets a `from` above 0, which is the file's size. It then sends `Range: bytes=FROM-`. If the status is
   * 206, it appends the body, and adds `from` to both numbers of its progress.
   */
  download(url: string, path: string, transfer: Transfer, from?: number): Promise<{ readonly status: number; readonly type: string }>;
  /**
   * Makes one request of a resumable upload, following no redirect and using no cache. It resolves for every status, with the headers
   * `Content-Type` and `Upload-Offset`, or empty strings. Without it, an interrupted upload or download starts again.
   */
  request?(request: HostRequest, transfer: Transfer): Promise<{ readonly status: number; readonly type: string; readonly offset: string }>;
  /** Posts JSON with a bearer token, saves the response as `download` does, and resolves with the status. Default: the global `fetch`. */
  post?(url: string, token: string, json: string, path: string, transfer: Transfer): Promise<number>;
}

/** A HEAD request, or a PATCH request whose body is `size` bytes of a file from `offset`, with `Content-Length`. */
export interface HostRequest {
  readonly url: string;
  readonly method: "HEAD" | "PATCH";
  readonly headers: Readonly<Record<string, string>>;
  readonly path: string;
  readonly offset: number;
  readonly size: number;
}

/** Controls an upload or a download. */
export interface Transfer {
  /** Call it as bytes move: the SDK enforces its size limits and timeouts here. `size` is 0 if it is unknown. */
  readonly progress: (done: number, size: number) => void;
  /** When it aborts, stop the transfer, close the file and reject. */
  readonly signal: AbortSignal;
}

/** Options of `openClient(host, options): Promise<HostClient>`. */
export interface HostOptions
  extends
    Pick<Options, "token" | "device" | "subjectClaim" | "newDevice" | "subprotocol" | "messagesMax" | "catchUpMax" | "fetchLink">,
    Pick<SqliteOptions, "markerDirectory" | "installation"> {
  /** The server: ws://host:port/ws or wss://…. */
  url: string;
  /**
   * An absolute path or `file:` URL for one user's databases and files.
   * It is created if it is missing. Exclude it from device backups.
   */
  directory: string;
  /** End-to-end encryption. Default: on if the host has `mls`. */
  encryption?: boolean | { readonly resendToUnverified?: boolean };
  /** How many bytes of downloaded files are kept. The newest file is kept whatever its size. Default 256 MiB. */
  fileBytesMax?: number;
  /** Opens the client as after `pause`, without a connection until `resume`. For a process that starts in the background. */
  paused?: boolean;
}

/** A file to upload: its bytes, or its absolute path or `file:` URL. The file must not change during the upload. */
export type FileSource = Uint8Array | { readonly path: string };

/** A downloaded file. It is deleted when newer ones need the space, with its message, and at logout. Do not change it. */
export interface LocalFile {
  readonly path: string;
  /** Such as image/jpeg. */
  readonly type: string;
  readonly size: number;
}

export interface DownloadOptions {
  /** `size` is 0 if it is unknown. */
  readonly progress?: (received: number, size: number) => void;
  readonly signal?: AbortSignal;
}

/** A `Client` on a host. For an encrypted attachment, `url` returns the `file:` URL of what `download` returns. */
export interface HostClient extends Client {
  /** Whether the stores were found to be restored or copied. This is then a new device, and its queued drafts have failed. */
  readonly restored: boolean;
  /** `options.type` defaults to the type of the path's extension, if that is a common one. */
  upload(id: ConversationId, file: FileSource | Blob, options?: UploadOptions): Promise<MediaId>;
  uploadPicture(file: FileSource | Blob, options?: UploadOptions): Promise<string>;
  uploadGroupPicture(id: ConversationId, file: FileSource | Blob, options?: UploadOptions): Promise<string>;
  /** Returns an attachment of a message or a draft as a decrypted file. One that is cached needs no connection. */
  download(id: ConversationId, media: MediaId, options?: DownloadOptions): Promise<LocalFile>;
  /**
   * Call it when the app leaves the foreground. It stops confirming deliveries so that notifications arrive, sends the outbox for up
   * to `timeout` (5 seconds by default), and disconnects. It returns once it has disconnected or is resumed. Later sends are queued.
   * While `drainOutbox` runs, it returns on time, and leaves the disconnecting to that call.
   * @remarks `timeout` is in milliseconds.
   */
  pause(timeout?: number): Promise<void>;
  /**
   * Sends everything that is queued, for up to `timeout` (25 seconds by default), and returns whether nothing is queued any more. Run it
   * as background work. A paused client is connected meanwhile, still confirms no delivery, and then disconnects again.
   * @remarks `timeout` is in milliseconds.
   */
  drainOutbox(timeout?: number): Promise<boolean>;
  /** Ends a pause: connects at once, and syncs. */
  resume(): void;
  /**
   * Like `notificationOf`, but with the text of an encrypted message. A paused client connects to fetch it, and confirms no delivery.
   * The wording stays generic after 7 seconds or a failure, and if this device's push address has `hidePreview`.
   */
  readNotification(payload: unknown, texts?: NotificationTexts): Promise<PushNotification | undefined>;
}

/** What to display for a push payload, as `notificationOf` returns it. */
export interface PushNotification {
  /**
   * `show`: show it in place of the notification with the same tag. `remove`: remove the notification with the tag, unless its
   * sequence is higher. `badge`: only set the badge.
   */
  readonly action: "show" | "remove" | "badge";
  /** The recipient. */
  readonly user: UserId;
  /** The conversation to open. Empty for `badge`. */
  readonly conversation: ConversationId;
  /** The Android tag and iOS thread identifier that the server uses: the conversation's UUID. Empty for `badge`. */
  readonly tag: string;
  readonly seq: number;
  /** Empty unless the action is `show`. */
  readonly title: string;
  readonly body: string;
  /** The number for the app's icon. If it is absent, keep the current one. */
  readonly badge?: number;
  /** The author. */
  readonly from?: UserId;
  /** Unread messages in this conversation. */
  readonly unread: number;
  readonly mention: boolean;
  /** The root of the thread to open, if the message is only there. */
  readonly thread?: number;
  /** This conversation's `totalUnread`, which includes thread replies. */
  readonly total?: number;
  /**
   * Set if it is a call: for how long to ring.
   * @remarks In milliseconds.
   */
  readonly ring?: number;
  /** With `ring`: it is a video call. */
  readonly video?: boolean;
  /** Why a call has stopped ringing: `answered`, `declined`, `missed` or `ended`. */
  readonly ringEnd?: string;
}

/** Replacements for the server's English wording. */
export interface NotificationTexts {
  /** For "New message": an encrypted message or a hidden preview. */
  readonly newMessage?: string;
  /** For "Open the app to receive encrypted messages". */
  readonly openApp?: string;
}
