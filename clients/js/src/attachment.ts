// Reads and writes the body of a message with files. docs/features/attachments.md specifies it.
import type { Message } from "./api.js";
import type { Attachment, AttachmentKind } from "./attachment-api.js";
import { ParleyError } from "./errors.js";
import { textOf, utf8, wellFormed } from "./wire/bytes.js";

export const attachmentKinds: readonly string[] = ["image", "video", "audio", "document"] satisfies AttachmentKind[];
export const attachmentsMax = 10;
const captionMax = 4_000;
const nameMax = 255;
const typeMax = 100;
const thumbnailMax = 6_000;
const waveformMax = 64;
const sideMax = 20_000;
const durationMax = 1_000_000;

type Fields = Record<string, unknown>;
type Description = Omit<Attachment, "media">;

const text = (value: unknown, max: number): string => (typeof value === "string" ? wellFormed(value.slice(0, max)) : "");
const number = (value: unknown, max: number): number => (typeof value === "number" && value > 0 ? Math.min(value, max) : 0);
const integer = (value: unknown, max: number): number => Math.round(number(value, max));

function parse(data: Uint8Array | undefined): Fields {
  try {
    return Object(data && JSON.parse(textOf(data))) as Fields;
  } catch {
    return {};
  }
}

/** Any member can send any body, so whatever has the wrong form is left out. */
function descriptionOf(claimed: unknown): Description {
  const fields = Object(claimed) as Fields;
  const width = integer(fields.width, sideMax);
  const height = integer(fields.height, sideMax);
  const duration = number(fields.duration, durationMax);
  const thumbnail = text(fields.thumbnail, thumbnailMax + 1);
  const name = text(fields.name, nameMax).replace(/[/\\\p{Cc}\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]/gu, " ");
  return {
    kind: attachmentKinds.includes(fields.kind as string) ? (fields.kind as AttachmentKind) : "document",
    name: name.trim().replace(/^\.+$/, ""),
    type: text(fields.type, typeMax),
    size: integer(fields.size, Number.MAX_SAFE_INTEGER),
    ...(width > 0 && { width }),
    ...(height > 0 && { height }),
    ...(duration > 0 && { duration }),
    ...(thumbnail.length <= thumbnailMax && /^[A-Za-z0-9+/]+=*$/.test(thumbnail) && { thumbnail }),
    ...(Array.isArray(fields.waveform) &&
      fields.waveform.length > 0 && { waveform: fields.waveform.slice(0, waveformMax).map((level) => integer(level, 255)) }),
  };
}

/**
 * Returns the caption and the attachments of a body. Messages and drafts already have them: this is for the earlier versions
 * that `Client.edits` returns. A file that the body does not describe is a document without a name.
 */
export function readAttachments(data: Uint8Array | undefined, media: readonly string[] = []): Pick<Message, "caption" | "attachments"> {
  if (media.length === 0) return {};
  const body = parse(data);
  const files: unknown[] = Array.isArray(body.files) ? body.files : [];
  const caption = text(body.caption, captionMax);
  return { ...(caption && { caption }), attachments: media.map((id, i) => ({ media: id, ...descriptionOf(files[i]) })) };
}

export const describesFiles = (data: Uint8Array | undefined): boolean => Array.isArray(parse(data).files);

function checkedCaption(caption: string): string {
  if (typeof caption !== "string") throw new ParleyError("bad_request", "a caption must be a string");
  if (caption.length > captionMax) throw new ParleyError("too_large", `a caption has at most ${captionMax} characters`);
  return wellFormed(caption);
}

function checkedDescription(file: Description): Description {
  const description = descriptionOf(file);
  if (description.kind !== file.kind) throw new ParleyError("bad_request", `invalid attachment kind ${file.kind}`);
  if (description.type !== file.type || !/^[ -~]*$/.test(file.type)) {
    throw new ParleyError("bad_request", `a file's type has at most ${typeMax} ASCII characters`);
  }
  if (file.thumbnail && !description.thumbnail) throw new ParleyError("bad_request", "a thumbnail must be at most 4 KiB, in base64");
  return description;
}

export function attachmentBody(caption: string, files: readonly Description[]): Uint8Array {
  return utf8(JSON.stringify({ caption: checkedCaption(caption), files: files.map(checkedDescription) }));
}

/** Returns a body with another caption. Fields that this SDK does not know are kept. */
export function withCaption(data: Uint8Array | undefined, caption: string): Uint8Array {
  return utf8(JSON.stringify({ ...parse(data), caption: checkedCaption(caption) }));
}

/** Returns the default kind for a media type: a document, unless browsers can show it. */
export function attachmentKindOf(type: string): AttachmentKind {
  if (/^image\/(jpeg|jpg|png|gif|webp|avif)$/.test(type)) return "image";
  if (/^video\/(mp4|webm|quicktime)(;|$)/.test(type)) return "video";
  if (/^audio\/(mpeg|mp3|mp4|x-m4a|aac|ogg|webm|wav|x-wav)(;|$)/.test(type)) return "audio";
  return "document";
}
