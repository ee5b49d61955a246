// Decides whether `removePosition` can be trusted with a file. If not, the sender is warned.
import { t } from "../base/i18n.ts";

/** How the formats start from which a position can be removed. */
const signatures = {
  "image/jpeg": /^\xff\xd8\xff/,
  "image/png": /^\x89PNG\r\n/,
  "image/gif": /^GIF8[79]a/,
  "image/webp": /^RIFF[^]{4}WEBP/,
  "image/avif": /^[^]{4}ftypavi[fs]/,
  "image/heic": /^[^]{4}ftyp(he|m[is]f1)/,
  "image/tiff": /^(II\*\0|MM\0\*)/,
  "video/mp4": /^([^]{4}ftyp|\0[^]{3}(moov|mdat|wide))/,
  "video/webm": /^.E\xdf\xa3/,
};

/** Tracks of action cameras, drones and dashcams, subtitles, a track of Apple's with locations, and Canon's raw GPS data. */
const positionTracks = /\0\0[^]{2}(gpmd|camm|djmd|rtmd|gps[ 0]|GPS.|CMT4|tx3g|text|cmov)|freeGPS|keyd[^]{0,40}location/;
const textMax = 8 << 20; // bytes
const boxesMax = 10_000;

function textOf(bytes: Uint8Array, from: number, length: number): string {
  const part = bytes.subarray(from, from + length);
  let text = "";
  for (let at = 0; at < part.length; at += 4096) text += String.fromCharCode(...part.subarray(at, at + 4096));
  return text;
}

/** Returns the type of a picture or a video by its first 12 bytes, or "". */
export const formatOf = (bytes: Uint8Array): string =>
  Object.entries(signatures).find(([, signature]) => signature.test(textOf(bytes, 0, 12)))?.[0] ?? "";

/** Reports whether a file claims a format that can hold a position. Browsers take TypeScript's `.ts` for a video. */
export const claimsPicture = (name: string, type: string): boolean =>
  /\.(jpe?g|png|webp|avif|hei[cf]|hif|jxl|jp2|tiff?|psd|dng|cr[23w]|nef|arw|raf|orf|rw2|mp4|mov|mkv|avi|m2?ts|insv)$/i.test(name) ||
  (/^(image|video)\//.test(type) && !/\.(bmp|ico|svg|ts)$/i.test(name));

/** Reports whether a file is of an unknown format, or has a part that `removePosition` cannot read. */
export function mayHidePosition(bytes: Uint8Array): boolean {
  const format = formatOf(bytes);
  if (format === "video/webm") return /S_TEXT|D_WEBVTT/.test(textOf(bytes, 0, 65_536));
  if (format !== "video/mp4" && format !== "image/png") return !format;
  // Both are a list of boxes that start with a size (4) and a type (4). A PNG's size counts only the data.
  const png = format === "image/png";
  const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  let at = png ? 8 : 0;
  for (let boxes = 0; at + 8 <= bytes.length && boxes < boxesMax; boxes++) {
    let size = view.getUint32(at) + (png ? 12 : 0) || bytes.length - at;
    if (size === 1 && at + 16 <= bytes.length) size = view.getUint32(at + 12);
    const start = textOf(bytes, at + 4, 32);
    if (png && /^....(Raw profile type (?!ic)|exif:GPS|XML:com.adobe.xmp\0[^\0])|^zTXtXML|^zxIf/.test(start)) return true;
    if (!png && !start.startsWith("mdat") && (size > textMax || positionTracks.test(textOf(bytes, at, size)))) return true;
    at += size;
  }
  return at !== bytes.length;
}

export const positionWarning = (name: string): string =>
  t("{name} may reveal where it was taken. Its location data couldn’t be removed.", { name });
