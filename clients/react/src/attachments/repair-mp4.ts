const headerSize = 8;

/**
 * Drops each top-level box of an MP4 file that repeats the one before it. WebKit's GStreamer recorder writes some twice,
 * and players then take the second copy for audio. Whatever is not a whole box stays.
 */
export function withoutRepeatedBoxes(file: ArrayBuffer): Uint8Array<ArrayBuffer>[] {
  const view = new DataView(file);
  const boxes: Uint8Array<ArrayBuffer>[] = [];
  let at = 0;
  while (at + headerSize <= file.byteLength) {
    const size = view.getUint32(at);
    if (size < headerSize || at + size > file.byteLength) break;
    const box = new Uint8Array(file, at, size);
    const previous = boxes.at(-1);
    if (previous?.length !== size || previous.some((byte, i) => byte !== box[i])) boxes.push(box);
    at += size;
  }
  return [...boxes, new Uint8Array(file, at)];
}
