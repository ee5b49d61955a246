import type { ConversationId, MediaId, Options, UploadOptions, UserId, WebSocketConstructor } from "../api.js";
import type { Client } from "../client.js";
import type { SqlDriver, SqliteOptions } from "../sqlite/driver.js";
export type { SqlDatabase, SqlValue } from "../sqlite/driver.js";
export interface Host extends SqlDriver {
    readonly webSocket: WebSocketConstructor;
    random(size: number): Uint8Array;
    sha256(bytes: Uint8Array): Uint8Array | Promise<Uint8Array>;
    readonly files: HostFiles;
    readonly mls?: (() => MlsInstance | Promise<MlsInstance>) | undefined;
}
export interface MlsInstance {
    call(request: Uint8Array): Uint8Array;
    close(): void;
}
export interface HostFiles {
    makeDirectory(path: string): Promise<void>;
    remove(path: string): Promise<void>;
    rename(from: string, to: string): Promise<void>;
    copy?(from: string, to: string): Promise<void>;
    size?(path: string): Promise<number>;
    read(path: string): Promise<Uint8Array>;
    write(path: string, bytes: Uint8Array): Promise<void>;
    readAt?(path: string, offset: number, size: number): Promise<Uint8Array>;
    writeAt?(path: string, offset: number, bytes: Uint8Array): Promise<void>;
    digest(path: string): Promise<{
        readonly size: number;
        readonly sha256: Uint8Array;
    }>;
    encrypt(from: string, to: string, key: Uint8Array): Promise<void>;
    decrypt(from: string, to: string, key: Uint8Array): Promise<boolean>;
    upload(url: string, path: string, type: string, transfer: Transfer): Promise<number>;
    download(url: string, path: string, transfer: Transfer, from?: number): Promise<{
        readonly status: number;
        readonly type: string;
    }>;
    request?(request: HostRequest, transfer: Transfer): Promise<{
        readonly status: number;
        readonly type: string;
        readonly offset: string;
    }>;
    post?(url: string, token: string, json: string, path: string, transfer: Transfer): Promise<number>;
}
export interface HostRequest {
    readonly url: string;
    readonly method: "HEAD" | "PATCH";
    readonly headers: Readonly<Record<string, string>>;
    readonly path: string;
    readonly offset: number;
    readonly size: number;
}
export interface Transfer {
    readonly progress: (done: number, size: number) => void;
    readonly signal: AbortSignal;
}
export interface HostOptions extends Pick<Options, "token" | "device" | "subjectClaim" | "newDevice" | "subprotocol" | "messagesMax" | "catchUpMax" | "fetchLink">, Pick<SqliteOptions, "markerDirectory" | "installation"> {
    url: string;
    directory: string;
    encryption?: boolean | {
        readonly resendToUnverified?: boolean;
    };
    fileBytesMax?: number;
    paused?: boolean;
}
export type FileSource = Uint8Array | {
    readonly path: string;
};
export interface LocalFile {
    readonly path: string;
    readonly type: string;
    readonly size: number;
}
export interface DownloadOptions {
    readonly progress?: (received: number, size: number) => void;
    readonly signal?: AbortSignal;
}
export interface HostClient extends Client {
    readonly restored: boolean;
    upload(id: ConversationId, file: FileSource | Blob, options?: UploadOptions): Promise<MediaId>;
    uploadPicture(file: FileSource | Blob, options?: UploadOptions): Promise<string>;
    uploadGroupPicture(id: ConversationId, file: FileSource | Blob, options?: UploadOptions): Promise<string>;
    download(id: ConversationId, media: MediaId, options?: DownloadOptions): Promise<LocalFile>;
    pause(timeout?: number): Promise<void>;
    drainOutbox(timeout?: number): Promise<boolean>;
    resume(): void;
    readNotification(payload: unknown, texts?: NotificationTexts): Promise<PushNotification | undefined>;
}
export interface PushNotification {
    readonly action: "show" | "remove" | "badge";
    readonly user: UserId;
    readonly conversation: ConversationId;
    readonly tag: string;
    readonly seq: number;
    readonly title: string;
    readonly body: string;
    readonly badge?: number;
    readonly from?: UserId;
    readonly unread: number;
    readonly mention: boolean;
    readonly thread?: number;
    readonly total?: number;
    readonly ring?: number;
    readonly video?: boolean;
    readonly ringEnd?: string;
}
export interface NotificationTexts {
    readonly newMessage?: string;
    readonly openApp?: string;
}
