// Removes the GPS position from a photo without decoding it. JPEG, HEIC, AVIF, WebP, PNG and TIFF all embed the same Exif and XMP
// blocks, and a file can have several, such as one for each preview. So the blocks are found by their own signatures, and
// overwritten in place, which keeps every offset of the container valid. A video, also that of a motion photo, has its own tags.

/** How many blocks of each kind are examined, and how many entries an Exif directory can have. */
const blocksMax = 1_024;
const entriesMax = 1_024;
/** The size of an Exif value that is cleared, and of an XMP property. */
const valueMax = 65_536;
const propertyMax = 512;

const GPS_DIRECTORY = 0x8825;
/** Exif numbers its GPS fields from 0 to this. Some programs add a few of their own. */
const gpsTagMax = 31;
const gpsEntriesMax = 64;
/** The size of one Exif value, by the number of its type. */
const valueSizes = [0, 1, 1, 2, 4, 8, 1, 1, 2, 4, 8, 4, 8];

const viewOf = (bytes: Uint8Array): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
const textAt = (bytes: Uint8Array, at: number, length: number): string => String.fromCharCode(...bytes.subarray(at, at + length));

/**
 * Overwrites the GPS position in a photo or a video, and returns whether it found one. The pixels, the orientation and the size stay.
 * It does not find a position in compressed metadata, in a manufacturer's own fields or in a track of its own.
 */
export function removePosition(bytes: Uint8Array): boolean {
  const file = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length); // the `fill` of Node's Buffer throws past the end
  return withoutFrames(file)
    .flatMap((part) => [clearPhotoTags(part), hasVideo(part) && clearVideoTags(part)])
    .includes(true);
}

/** Leaves out the frames of an MP4 or QuickTime file, which are most of it. A box is its size (4), its type (4) and its data. */
function withoutFrames(file: Uint8Array): Uint8Array[] {
  const view = viewOf(file);
  for (let at = 0, size = 8; size >= 8 && at + 16 <= file.length; at += size) {
    size = view.getUint32(view.getUint32(at) === 1 ? at + 12 : at); // 1 announces a size of 8 bytes
    if (textAt(file, at + 4, 4) === "mdat") return [file.subarray(0, at), file.subarray(at + size)];
    if (startsPicture(file, at)) break;
  }
  return [file];
}

/** Reports whether a box belongs to a picture, which has its Exif among the frames. */
export const startsPicture = (file: Uint8Array, box: number): boolean => /^(meta|ftyp(he|avi|m[is]f))/.test(textAt(file, box + 4, 8));

const hasVideo = (part: Uint8Array): boolean => textAt(part, 0, 4) === "\x1aE\xdf\xa3" || offsetsOf(part, "mvhd").length > 0;

/** Clears the location boxes of QuickTime and 3GPP, and the ISO 6709 texts that Apple's keys and Matroska's tags hold. */
export function clearVideoTags(part: Uint8Array): boolean {
  let found = false;
  for (const at of [...offsetsOf(part, "\xa9xyz"), ...offsetsOf(part, "loci")]) {
    const size = at < 4 ? 0 : viewOf(part).getUint32(at - 4);
    if (size <= 8 || size > propertyMax) continue;
    part.fill(0, at, at - 4 + size).set([0x66, 0x72, 0x65, 0x65], at); // "free"
    found = true;
  }
  for (let dot = part.indexOf(0x2e, 3); dot >= 0; dot = part.indexOf(0x2e, dot + 1)) {
    if (part[dot - 3] !== 0x2b && part[dot - 3] !== 0x2d) continue; // a sign
    const [position] = /^.\d\d\.\d+[+-]\d+\.[\d.+-]+\/?/.exec(textAt(part, dot - 3, 80)) ?? [];
    if (!position) continue;
    part.fill(0x20, dot - 3, dot - 3 + position.length);
    found = true;
  }
  return found;
}

/** Clears the GPS fields of Exif and XMP. */
export function clearPhotoTags(photo: Uint8Array): boolean {
  const exif = [...offsetsOf(photo, "II*\0"), ...offsetsOf(photo, "MM\0*")].filter((at) =>
    clearExif(photo.subarray(at, endOfExif(photo, at))),
  );
  const xmp = [...offsetsOf(photo, ":GPS"), ...offsetsOf(photo, ":Gps")].filter((at) => clearXmp(photo, at));
  const changes = [...exif, ...xmp];
  if (changes.length > 0 && textAt(photo, 0, 4) === "\x89PNG") repairChecksums(photo, changes);
  return changes.length > 0;
}

function offsetsOf(bytes: Uint8Array, signature: string): number[] {
  const first = signature.charCodeAt(0);
  const second = signature.charCodeAt(1);
  const found: number[] = [];
  for (let at = bytes.indexOf(first); at >= 0 && found.length < blocksMax; at = bytes.indexOf(first, at + 1)) {
    if (bytes[at + 1] === second && textAt(bytes, at, signature.length) === signature) found.push(at);
  }
  return found;
}

/** Returns the end of the JPEG segment, or of the PNG or WebP chunk, that holds a TIFF structure. A wrong offset must not leave it. */
function endOfExif(photo: Uint8Array, at: number): number {
  const view = viewOf(photo);
  const hasBefore = (distance: number, text: string) => at >= 10 && textAt(photo, at - distance, text.length) === text;
  if (hasBefore(10, "\xff\xe1") && hasBefore(6, "Exif\0")) return at - 8 + view.getUint16(at - 8);
  if (hasBefore(4, "eXIf")) return at + view.getUint32(at - 8);
  if (hasBefore(8, "EXIF")) return at + view.getUint32(at - 4, true);
  return photo.length;
}

/**
 * Empties the GPS directory of a TIFF structure, and returns whether there is one.
 *
 *   header     byte order (2), 42 (2), offset of the first directory (4)
 *   directory  number of entries (2), entries, offset of the next directory (4)
 *   entry      tag (2), type (2), number of values (4), the values or, beyond 4 bytes, their offset (4)
 */
function clearExif(tiff: Uint8Array): boolean {
  const view = viewOf(tiff);
  const littleEndian = textAt(tiff, 0, 1) === "I";
  const short = (at: number) => (at + 2 <= tiff.length ? view.getUint16(at, littleEndian) : 0);
  const long = (at: number) => (at + 4 <= tiff.length ? view.getUint32(at, littleEndian) : 0);
  const entriesAt = (at: number) => Array.from({ length: at >= 8 && short(at) <= entriesMax ? short(at) : 0 }, (_, i) => at + 2 + 12 * i);

  const pointer = entriesAt(long(4)).find((entry) => short(entry) === GPS_DIRECTORY && long(entry + 4) === 1);
  const directory = pointer ? long(pointer + 8) : 0;
  const entries = entriesAt(directory);
  // An editor that moves or removes the directory can leave the pointer, which then leads to other data.
  const fields = entries.filter((entry) => short(entry) <= gpsTagMax && valueSizes[short(entry + 2)]);
  if (fields.length === 0 || fields.length < entries.length / 2 || entries.length > gpsEntriesMax) return false;
  for (const entry of fields) {
    const size = (valueSizes[short(entry + 2)] ?? 0) * long(entry + 4);
    const offset = long(entry + 8);
    if (size > 4 && size <= valueMax && offset >= 8) tiff.fill(0, offset, offset + size);
  }
  tiff.fill(0, directory, directory + 2 + 12 * entries.length);
  return true;
}

/** Replaces an attribute or an element such as `exif:GPSLatitude` with spaces, given the offset of its colon. */
function clearXmp(photo: Uint8Array, colon: number): boolean {
  const start = Math.max(colon - 32, 0);
  const [prefix] = /[<\s][\w-]+$/.exec(textAt(photo, start, colon - start)) ?? [];
  if (!prefix) return false;
  const pattern = prefix.startsWith("<") ? /^(:\w+)(?:\s[^<>]*)?>[^<]*<\/[\w-]+\1>/ : /^:\w+\s*=\s*(?:"[^"]*"|'[^']*')/;
  // A JPEG splits long XMP into segments. Their headers have a zero byte, and must stay.
  const [text = ""] = textAt(photo, colon, propertyMax).split("\0");
  const [property] = pattern.exec(text) ?? [];
  if (property) photo.fill(0x20, colon - prefix.length, colon + property.length);
  return !!property;
}

/** Updates the chunks of a PNG that contain a change. A chunk is its data's length (4), its type (4), its data, and a CRC (4). */
function repairChecksums(png: Uint8Array, changes: readonly number[]): void {
  const view = viewOf(png);
  for (let chunk = 8; chunk + 12 <= png.length;) {
    const end = chunk + 8 + view.getUint32(chunk);
    if (end + 4 > png.length) return;
    if (changes.some((at) => at >= chunk && at < end)) view.setUint32(end, crc32(png.subarray(chunk + 4, end)));
    chunk = end + 4;
  }
}

function crc32(bytes: Uint8Array): number {
  let crc = ~0;
  for (const byte of bytes) {
    crc ^= byte;
    for (let bit = 0; bit < 8; bit++) crc = (crc >>> 1) ^ (crc & 1 ? 0xedb88320 : 0);
  }
  return ~crc >>> 0;
}
