import type { MediaId, SendOptions } from "./api.js";
export type AttachmentKind = "image" | "video" | "audio" | "document";
export interface Attachment {
    readonly media: MediaId;
    readonly kind: AttachmentKind;
    readonly name: string;
    readonly type: string;
    readonly size: number;
    readonly width?: number;
    readonly height?: number;
    readonly duration?: number;
    readonly waveform?: readonly number[];
    readonly thumbnail?: string;
}
export interface FileDetails {
    readonly name?: string;
    readonly type?: string;
    readonly kind?: AttachmentKind;
    readonly width?: number;
    readonly height?: number;
    readonly duration?: number;
    readonly waveform?: readonly number[];
    readonly thumbnail?: string;
}
export type FileContent = Blob | Uint8Array | {
    readonly path: string;
};
export interface OutgoingFile extends FileDetails {
    readonly file: FileContent;
}
export interface SendFileOptions extends Omit<SendOptions, "media" | "markdown"> {
    readonly caption?: string;
}
export interface UploadProgress {
    readonly sent: number;
    readonly size: number;
    readonly failures: number;
}
