import { attachmentKindOf } from "@parleychat/client";
import type { AttachedFile } from "./attached.ts";

/** Prepared is a file as it will be sent. */
export interface Prepared {
  readonly blob: Blob;
  readonly about: AttachedFile;
}

const sideMax = 2048; // pixels of a picture's longer side
const portraitSide = 512;
const thumbnailSide = 48;
const plentiful = 1 << 20; // bytes: pictures of more are made anew
const nameMax = 80; // characters

/** heads are how the pictures begin that browsers show. */
const heads: readonly (readonly [type: string, head: RegExp])[] = [
  ["image/jpeg", /^\xff\xd8\xff/],
  ["image/png", /^\x89PNG\r\n\x1a\n/],
  ["image/gif", /^GIF8[79]a/],
  ["image/webp", /^RIFF....WEBP/s],
  ["image/avif", /^....ftypavi[fs]/s],
];

/** prepare makes a file ready. Photos are made smaller, and lose what the camera wrote into
 * them, such as where they were taken. What is not what its type says becomes a document. */
export async function prepare(file: File): Promise<Prepared> {
  const kind = attachmentKindOf(file.type);
  const about: AttachedFile = { kind, name: short(file.name), type: file.type, size: file.size };
  try {
    if (kind === "image") return await picture(file, about);
    if (kind === "video" || kind === "audio") return { blob: file, about: { ...about, ...(await played(file, kind)) } };
  } catch { /* the browser can not read it */ }
  return { blob: file, about: { ...about, kind: "document", type: "application/octet-stream" } };
}

/** portrait makes a profile picture: the centre square of an image as a small JPEG, without the camera's metadata. */
export async function portrait(file: File): Promise<{ blob: Blob; preview: string }> {
  const whole = await createImageBitmap(file);
  const side = Math.min(whole.width, whole.height);
  const square = await createImageBitmap(whole, (whole.width - side) >> 1, (whole.height - side) >> 1, side, side).finally(() => whole.close());
  const canvas = drawn(square, portraitSide, "image/jpeg");
  square.close();
  return { blob: await encoded(canvas, "image/jpeg"), preview: canvas.toDataURL("image/jpeg") };
}

/** short is a name that is cut before its extension where it is too long. */
function short(name: string): string {
  const end = /\.\w{1,9}$/.exec(name)?.[0] ?? "";
  return [...name].slice(0, nameMax).slice(0, end ? -end.length : undefined).join("") + end;
}

/** typeOf is what a picture is by its first bytes, as the server sees it: its name may say
 * something else. It is empty for any other, which has to be made anew. */
async function typeOf(file: File): Promise<string> {
  const head = String.fromCharCode(...new Uint8Array(await file.slice(0, 12).arrayBuffer()));
  return heads.find(([, is]) => is.test(head))?.[0] ?? "";
}

async function picture(file: File, about: AttachedFile): Promise<Prepared> {
  const type = await typeOf(file);
  const bitmap = await createImageBitmap(file);
  try {
    const anew = !type || type === "image/jpeg" || (type !== "image/gif" && (file.size > plentiful || Math.max(bitmap.width, bitmap.height) > sideMax));
    const small = drawn(bitmap, thumbnailSide, "image/jpeg");
    const thumbnail = small.toDataURL("image/jpeg", 0.5).split(",")[1]!;
    if (!anew) return { blob: file, about: { ...about, type, width: bitmap.width, height: bitmap.height, thumbnail } };
    const target = type === "image/png" ? type : "image/jpeg";
    const large = drawn(bitmap, sideMax, target);
    const blob = await encoded(large, target);
    return { blob, about: { ...about, type: blob.type, size: blob.size, width: large.width, height: large.height, thumbnail } };
  } finally {
    bitmap.close();
  }
}

/** drawn is a picture for a file of a type, made smaller where a side is longer than that. */
function drawn(bitmap: ImageBitmap, side: number, type: string): HTMLCanvasElement {
  const scale = Math.min(1, side / Math.max(bitmap.width, bitmap.height));
  const canvas = document.createElement("canvas");
  canvas.width = Math.max(1, Math.round(bitmap.width * scale));
  canvas.height = Math.max(1, Math.round(bitmap.height * scale));
  const pen = canvas.getContext("2d")!;
  pen.imageSmoothingQuality = "high";
  if (type === "image/jpeg") { // where nothing is transparent, and what was is black
    pen.fillStyle = "#fff";
    pen.fillRect(0, 0, canvas.width, canvas.height);
  }
  pen.drawImage(bitmap, 0, 0, canvas.width, canvas.height);
  return canvas;
}

function encoded(canvas: HTMLCanvasElement, type: string): Promise<Blob> {
  return new Promise((done, fail) => canvas.toBlob((b) => (b ? done(b) : fail(new Error("could not encode the image"))), type, 0.85));
}

/** played is how long a film or recording is, and how large. */
async function played(file: File, kind: "video" | "audio"): Promise<Partial<AttachedFile>> {
  const player = document.createElement(kind);
  player.preload = "metadata";
  player.src = URL.createObjectURL(file);
  try {
    await new Promise((done, fail) => { player.onloadedmetadata = done; player.onerror = fail; });
    const duration = Number.isFinite(player.duration) ? { duration: player.duration } : {};
    return player instanceof HTMLVideoElement ? { ...duration, width: player.videoWidth, height: player.videoHeight } : duration;
  } finally {
    URL.revokeObjectURL(player.src);
  }
}
