// Removes the GPS position from a video of any size, with only a part of it in memory.
import { clearPhotoTags, clearVideoTags, startsPicture } from "../photo-position.js";

/** A file that can be changed in place. Every range is within its size. */
export interface RangedFile {
  readonly size: number;
  read(offset: number, size: number): Promise<Uint8Array>;
  write(offset: number, bytes: Uint8Array): Promise<void>;
}

/** How many bytes are searched at a time. */
export const partSize = 4 << 20;
/** By how many bytes the parts overlap. No tag is longer. */
const overlap = 64 << 10;
/** After this many boxes, the rest of a file is searched with its frames. */
const boxesMax = 10_000;
const headerSize = 16;

/** Overwrites the tags that `removePosition` does. */
export async function removeVideoPosition(file: RangedFile): Promise<void> {
  for (const [start, end] of await rangesWithoutFrames(file)) {
    // The last part comes first. Otherwise a tag that crosses the end of a part would lose only its start, by which it is found.
    for (let index = Math.ceil((end - start) / partSize) - 1; index >= 0; index--) {
      const offset = start + index * partSize;
      const bytes = await file.read(offset, Math.min(partSize + overlap, end - offset));
      const part = new Uint8Array(bytes.buffer, bytes.byteOffset, bytes.length); // the `fill` of Node's Buffer throws past the end
      if ([clearPhotoTags(part), clearVideoTags(part)].includes(true)) await file.write(offset, part);
    }
  }
}

/** Returns what surrounds the `mdat` boxes of an MP4 or QuickTime file, and all of any other file. */
async function rangesWithoutFrames(file: RangedFile): Promise<[start: number, end: number][]> {
  const ranges: [number, number][] = [];
  let start = 0;
  for (let at = 0, boxes = 0; at + headerSize <= file.size && boxes < boxesMax; boxes++) {
    const header = await file.read(at, headerSize);
    const view = new DataView(header.buffer, header.byteOffset, header.length);
    const size = view.getUint32(0) === 1 ? view.getUint32(8) * 2 ** 32 + view.getUint32(12) : view.getUint32(0);
    if (size < 8 || at + size > file.size || startsPicture(header, 0)) break;
    if (String.fromCharCode(...header.subarray(4, 8)) === "mdat") {
      ranges.push([start, at]);
      start = at + size;
    }
    at += size;
  }
  return [...ranges, [start, file.size]];
}
