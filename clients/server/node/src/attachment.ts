import { toBase64, utf8 } from "./bytes.js";
import { ParleyError } from "./error.js";
import { fieldsOf, jsonOf, numberOf, tagOf, wrong } from "./values.js";

/** A file to send. */
export interface Attachment {
  name: string;
  /** The content type, such as `application/pdf`. */
  type: string;
  content: Uint8Array | ArrayBuffer | Blob;
  /** The size of an image or a video in pixels, for the layout before it loads. */
  width?: number;
  height?: number;
  /** The length of a video or audio file in seconds. */
  duration?: number;
}

/** A file to send from a stream, which is read into memory first. */
export interface StreamedAttachment extends Omit<Attachment, "content"> {
  content: AsyncIterable<Uint8Array> | ReadableStream<Uint8Array>;
}

const streamMax = 1 << 30;

const isBlob = (value: unknown): value is Blob => ["Blob", "File"].includes(tagOf(value));
const isPart = (value: unknown): value is BlobPart =>
  typeof value === "string" || ArrayBuffer.isView(value) || tagOf(value) === "ArrayBuffer" || isBlob(value);

async function partsOf(content: unknown): Promise<BlobPart[]> {
  if (isPart(content)) return [content];
  if (!(Symbol.asyncIterator in Object(content))) throw wrong("content", "bytes, a Blob or a stream", content);
  const parts: Blob[] = [];
  let size = 0;
  for await (const chunk of content as AsyncIterable<unknown>) {
    if (!isPart(chunk)) throw wrong("content", "bytes from the stream", chunk);
    const part = new Blob([chunk]); // a copy, because the stream can reuse its buffer
    size += part.size;
    if (size > streamMax) throw new ParleyError("too_large", "content: a stream can have at most 1 GiB");
    parts.push(part);
  }
  return parts;
}

/** Reads and checks a file. An error of its stream is passed on. */
export async function load(source: Attachment | StreamedAttachment | File): Promise<Attachment & { content: Blob }> {
  const file: Attachment | StreamedAttachment = isBlob(source)
    ? { name: source.name, type: source.type || "application/octet-stream", content: source }
    : fieldsOf("attachment", source, ["name", "type", "content", "width", "height", "duration"]);
  const parts = await partsOf(file.content); // first, so that a refusal leaves no stream open
  const own: Partial<File> = isBlob(file.content) ? file.content : {};
  const [name, type] = [file.name ?? own.name, file.type ?? own.type];
  if (typeof name !== "string") throw wrong("name", "a string", name);
  if (typeof type !== "string") throw wrong("type", "a string", type);
  const [width, height, duration] = (["width", "height", "duration"] as const).map(
    (field) => numberOf(field, file[field] ?? 0) || undefined,
  );
  const content = new Blob(parts, { type });
  if (content.size === 0) throw new ParleyError("bad_request", "content: the file is empty, or its stream was already read");
  return { name, type, content, width, height, duration };
}

/** The types that clients display. Any other file is a document. */
const displayed = [
  ["image", /^image\/(jpe?g|png|gif|webp|avif|hei[cf]|bmp)(;|$)/i],
  ["video", /^video\/(mp4|quicktime|webm|x-matroska|3gpp|ogg)(;|$)/i],
  ["audio", /^audio\/(mpeg|mp[34]|x-m4a|aac|ogg|webm|(x-)?wav|flac|amr|3gpp)(;|$)/i],
] as const;

/** Returns the kind and the body of a message with one file; see docs/features/attachments.md. */
export function describe({ name, type, width, height, duration }: Attachment, size: number, caption = "") {
  if (typeof caption !== "string") throw wrong("text", "a string", caption);
  if (utf8(caption).length > 4000 || utf8(name).length > 255) {
    throw new ParleyError("too_large", "a caption can have 4,000 bytes, and a file name 255");
  }
  const kind = displayed.find(([, types]) => types.test(type))?.[0] ?? ("document" as const);
  return { kind, data: toBase64(utf8(jsonOf("data", { caption, files: [{ kind, name, type, size, width, height, duration }] }))) };
}

export async function sha256(file: Blob): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
