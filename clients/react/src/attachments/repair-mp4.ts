const headerSize = 8;

const typeOf = (box?: Uint8Array) => String.fromCharCode(...(box?.subarray(4, headerSize) ?? []));

/**
 * Repairs an MP4 file of WebKit's GStreamer recorder, and returns its parts. It returns none if only the headers remain.
 *
 * - It drops each top-level box that repeats the one before it, because players take the copy for audio.
 * - It drops a last fragment whose samples are cut off, because Firefox then plays none of the file. That loses up to a second.
 */
export function repairMp4(file: ArrayBuffer): Uint8Array<ArrayBuffer>[] {
  const view = new DataView(file);
  const boxes: Uint8Array<ArrayBuffer>[] = [];
  let at = 0;
  while (at + headerSize <= file.byteLength) {
    const size = view.getUint32(at);
    if (size < headerSize) return [...boxes, new Uint8Array(file, at)]; // it runs to the end, or has a 64-bit size
    if (at + size > file.byteLength) break;
    const box = new Uint8Array(file, at, size);
    const previous = boxes.at(-1);
    if (previous?.length !== size || previous.some((byte, i) => byte !== box[i])) boxes.push(box);
    at += size;
  }

  // A fragment is a "moof" box, which lists the samples, and an "mdat" box, which holds them.
  if (typeOf(boxes.at(-1)) === "moof") boxes.pop();
  else if (at < file.byteLength) return [...boxes, new Uint8Array(file, at)];
  return boxes.some((box) => typeOf(box) === "mdat") ? boxes : [];
}
