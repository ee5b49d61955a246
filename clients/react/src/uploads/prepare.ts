import { attachmentKindOf, removePosition } from "@parleychat/client";
import type { AttachedFile } from "./attached.ts";
import { claimsPicture, formatOf, mayHidePosition } from "./position.ts";
import { reducedSide } from "./reduced-size.ts";

/** Prepared is a file as it will be sent. */
export interface Prepared {
  readonly blob: Blob;
  readonly about: AttachedFile;
  /** It may still say where it was taken. */
  readonly revealing?: boolean;
  /** It was encoded again, so the sender may prefer the original. */
  readonly reduced?: boolean;
}

const portraitSide = 512;
const thumbnailSide = 48;
const canvasMax = 1 << 24; // pixels, in Safari
const cleanedMax = 512 << 20; // bytes, which are all in memory
const loadWait = 10_000; // milliseconds
const nameMax = 80; // characters

/**
 * Makes a file ready. A photo is reduced, unless the original is wanted. Other pictures and videos lose only their position.
 * What the browser cannot show becomes a document.
 */
export async function prepare(file: File, original: boolean): Promise<Prepared> {
  const format = formatOf(new Uint8Array(await file.slice(0, 12).arrayBuffer()));
  const kind = attachmentKindOf(format.startsWith("image/") ? format : file.type);
  const about: AttachedFile = { kind, name: short(file.name), type: file.type, size: file.size };
  try {
    if (kind === "image" || (format === "image/heic" && !original)) return await picture(file, format, about, original);
    if (kind === "video" || kind === "audio") return { about: { ...about, ...(await played(file, kind)) }, ...(await cleaned(file, format)) };
  } catch { /* the browser can not read it */ }
  const damaged = kind === "image" && { revealing: true };
  return { ...(await cleaned(file, format)), ...damaged, about: { ...about, kind: "document", type: "application/octet-stream" } };
}

/** Removes the position from a picture or a video, and checks the result. Offline, the check can lack its second part. */
async function cleaned(file: File, format: string): Promise<Omit<Prepared, "about">> {
  if (!format || file.size > cleanedMax) return { blob: file, revealing: !!format || claimsPicture(file.name, file.type) };
  const bytes = new Uint8Array(await file.arrayBuffer());
  const blob = removePosition(bytes) ? new Blob([bytes]) : file;
  const reader = format.startsWith("image/") ? await inTime(import("./place-tags.ts")).catch(() => undefined) : undefined;
  return { blob, revealing: mayHidePosition(bytes) || !!reader?.mayNamePlace(bytes.buffer) };
}

const inTime = <T>(work: Promise<T>): Promise<T> => Promise.race([work, new Promise<T>((_, fail) => setTimeout(fail, loadWait))]);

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

/** Only a camera's formats are encoded again. The others can have small text, transparency or motion. */
async function picture(file: File, format: string, given: AttachedFile, original: boolean): Promise<Prepared> {
  const bitmap = await createImageBitmap(file);
  try {
    const { width, height } = bitmap;
    const thumbnail = drawn(bitmap, thumbnailSide, "image/jpeg").toDataURL("image/jpeg", 0.5).split(",")[1]!;
    const about: AttachedFile = { ...given, kind: "image", type: format, width, height, thumbnail };
    const side = reducedSide(bitmap);
    const fits = side * Math.min(side, width, height) <= canvasMax;
    const asItIs = format === "image/jpeg" ? original || !fits : attachmentKindOf(format) === "image";
    if (asItIs) return { ...(await cleaned(file, format)), about };
    const large = drawn(bitmap, side, "image/jpeg");
    const blob = await encoded(large, "image/jpeg");
    const name = about.name.replace(/\.hei[cf]$/i, ".jpg");
    return { blob, reduced: true, about: { ...about, name, type: blob.type, size: blob.size, width: large.width, height: large.height } };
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
