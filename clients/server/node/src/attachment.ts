import { toBase64, utf8 } from "./bytes.js";
import { ParleyError } from "./error.js";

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

/** The types that clients display. Any other file is a document. */
const displayed = [
  ["image", /^image\/(jpe?g|png|gif|webp|avif|hei[cf]|bmp)(;|$)/i],
  ["video", /^video\/(mp4|quicktime|webm|x-matroska|3gpp|ogg)(;|$)/i],
  ["audio", /^audio\/(mpeg|mp[34]|x-m4a|aac|ogg|webm|(x-)?wav|flac|amr|3gpp)(;|$)/i],
] as const;

/** Returns the kind and the body of a message with one file; see docs/features/attachments.md. */
export function describe({ name, type, width, height, duration }: Attachment, size: number, caption = "") {
  if (utf8(caption).length > 4000 || utf8(name).length > 255) {
    throw new ParleyError("too_large", "a caption can have 4,000 bytes, and a file name 255");
  }
  const kind = displayed.find(([, types]) => types.test(type))?.[0] ?? ("document" as const);
  return { kind, data: toBase64(utf8(JSON.stringify({ caption, files: [{ kind, name, type, size, width, height, duration }] }))) };
}

export async function sha256(file: Blob): Promise<string> {
  const digest = new Uint8Array(await crypto.subtle.digest("SHA-256", await file.arrayBuffer()));
  return Array.from(digest, (byte) => byte.toString(16).padStart(2, "0")).join("");
}
