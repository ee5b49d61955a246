// The public types of attachments. See docs/features/attachments.md.
import type { MediaId, SendOptions } from "./api.js";

/** How a file is shown. */
export type AttachmentKind = "image" | "video" | "audio" | "document";

/** A file of a message or a draft, as its sender describes it. The values are within limits, but need not be true. */
export interface Attachment {
  /** Pass it to `download` or `url`. In a draft, it can name this device's copy of the file. */
  readonly media: MediaId;
  readonly kind: AttachmentKind;
  /** The file name, without a path or control characters. It can be empty. */
  readonly name: string;
  /** Such as image/jpeg. It can be empty. */
  readonly type: string;
  /** In bytes, or 0 if it is unknown. */
  readonly size: number;
  /** The display width of an image or a video, in pixels. */
  readonly width?: number;
  /** The display height of an image or a video, in pixels. */
  readonly height?: number;
  /**
   * The length of a video or a recording.
   * @remarks In seconds.
   */
  readonly duration?: number;
  /** Up to 64 levels of loudness, each from 0 to 255. */
  readonly waveform?: readonly number[];
  /** A JPEG or WebP image of up to 4 KiB, in base64. */
  readonly thumbnail?: string;
}

/** What recipients see of a file before they download it. The SDK does not decode files. */
export interface FileDetails {
  /** The file name. Default: the file's own. */
  readonly name?: string;
  /** Such as image/jpeg. Default: the file's own, or that of its name's extension. */
  readonly type?: string;
  /** Default: by the type. What browsers cannot show is a document. An image keeps its GPS position only if you pass `document`. */
  readonly kind?: AttachmentKind;
  /** The display width of an image or a video, in pixels. */
  readonly width?: number;
  /** The display height of an image or a video, in pixels. */
  readonly height?: number;
  /**
   * The length of a video or a recording.
   * @remarks In seconds.
   */
  readonly duration?: number;
  /** Up to 64 levels of loudness, each from 0 to 255. */
  readonly waveform?: readonly number[];
  /** A JPEG or WebP image of up to 4 KiB, in base64. */
  readonly thumbnail?: string;
}

/** A file's contents. Only a client on a host takes an absolute path or a `file:` URL. */
export type FileContent = Blob | Uint8Array | { readonly path: string };

/** One of the files of `Client.sendFiles`. */
export interface OutgoingFile extends FileDetails {
  readonly file: FileContent;
}

/** Options of `Client.sendFile` and `Client.sendFiles`. */
export interface SendFileOptions extends Omit<SendOptions, "media" | "markdown"> {
  /** Text shown below the files, of up to 4,000 characters. */
  readonly caption?: string;
}

/** How far the files of a draft are uploaded. */
export interface UploadProgress {
  /** In bytes. */
  readonly sent: number;
  /** Of all its files, in bytes. */
  readonly size: number;
  /** How many attempts have failed since the last progress. Another one follows. */
  readonly failures: number;
}
