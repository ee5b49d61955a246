// Removing a position must not damage a photo whose metadata is unusual or wrong.
import assert from "node:assert/strict";
import { test } from "node:test";
import { partSize, removeVideoPosition } from "../src/host/video-position.js";
import { removePosition } from "../src/photo-position.js";
import { exif, jpeg } from "./photo.js";

/** Where the test's Exif has the offset of its GPS directory, and that of its latitude. */
const directoryPointer = 30;
const valuePointer = 48;
const pixels = Buffer.alloc(400, Buffer.of(0, 2, 0, 5));

test("a wrong offset changes nothing outside the Exif block", () => {
  const heads = [jpeg.subarray(0, 12), Buffer.from("\x89PNG\r\n\x1a\n\0\0\0\x50eXIf", "latin1"), Buffer.from("RIFF....WEBPEXIF\x50\0\0\0")];
  for (const head of heads) {
    for (const pointer of [directoryPointer, valuePointer]) {
      const photo = Buffer.concat([head, exif, Buffer.alloc(4), pixels]);
      photo.writeUInt32BE(100, head.length + pointer);
      removePosition(photo);
      assert.deepEqual(photo.subarray(-pixels.length), pixels);
    }
  }
});

test("a GPS pointer to another directory keeps the orientation", () => {
  const photo = Buffer.from(exif);
  photo.writeUInt32BE(8, directoryPointer);
  assert.equal(removePosition(photo), false);
});

test("a segment's header inside an XMP property stays", () => {
  const photo = Buffer.from(' exif:GPSLatitude="48\xff\xe1\x01\x01http://ns.adobe.com/xmp/extension/\0,8N"', "latin1");
  removePosition(photo);
  assert.ok(photo.includes(Buffer.of(0xff, 0xe1)));
});

function box(type: string, ...parts: (string | Buffer)[]): Buffer {
  const all = Buffer.concat(["size", type, ...parts].map((part) => (typeof part === "string" ? Buffer.from(part, "latin1") : part)));
  all.writeUInt32BE(all.length);
  return all;
}

/** Cleans a file as a phone does, and returns how many bytes that has read. */
async function cleanInRanges(file: Buffer): Promise<number> {
  let total = 0;
  await removeVideoPosition({
    size: file.length,
    async read(offset, size) {
      assert.ok(size > 0 && size < 2 * partSize && offset + size <= file.length);
      total += size;
      return Buffer.from(file.subarray(offset, offset + size));
    },
    write: async (offset, bytes) => file.set(bytes, offset),
  });
  return total;
}

test("a tag is cleared wherever two parts of a video meet", async () => {
  for (const tag of [box("loci", "11111111"), Buffer.from("+11.1111+111.1111/"), Buffer.from(' exif:GPSLatitude="11.11N"')]) {
    for (const edge of [partSize, partSize + 65_536]) {
      for (const before of [2, 6, tag.length - 3]) {
        const file = Buffer.alloc(edge + 100);
        file.set(tag, edge - before);
        await cleanInRanges(file);
        assert.ok(!file.includes("1"), `${tag} at ${edge - before}`);
      }
    }
  }
});

test("the frames of an MP4 file are not read", async () => {
  const frames = box("mdat", Buffer.alloc(100_000));
  const wide = Buffer.from(frames);
  wide.writeUInt32BE(1);
  wide.writeUInt32BE(wide.length, 12);
  const file = Buffer.concat([box("ftyp", "isom"), wide, box("moof"), frames, box("moov", box("loci", "1372"))]);
  assert.deepEqual([(await cleanInRanges(file)) < 1000, file.includes("1372")], [true, false]);
});

test("a video loses its position, and keeps its frames", async () => {
  const place = "+48.1372+011.5756+520.000/";
  const frames = box("mdat", pixels);
  const start = box("ftyp", "isom");
  const movie = (tag: Buffer) => box("moov", box("mvhd"), tag);
  const android = movie(box("udta", box("\xa9xyz", "\0\x1a\x15\xc7", place)));
  for (const [name, parts] of Object.entries({
    Android: [start, frames, android],
    "tags first": [start, android, frames],
    iPhone: [start, frames, movie(box("meta", box("ilst", box("\0\0\0\x01", box("data", "\0\0\0\x01\0\0\0\0", place)))))],
    "3GPP": [start, frames, movie(box("udta", box("loci", "1372")))],
    XMP: [start, frames, box("uuid", ' exif:GPSLatitude="48.1372N"')],
    "motion photo": [jpeg, start, frames, android],
    Matroska: [Buffer.from(`\x1aE\xdf\xa3 LOCATIOND\x87\x9a${place}`, "latin1"), frames],
  })) {
    const file = Buffer.concat(parts);
    assert.deepEqual([removePosition(file), file.includes("1372"), file.includes(frames)], [true, false, true], name);
    const ranged = Buffer.concat(parts);
    await cleanInRanges(ranged);
    assert.deepEqual(ranged, file, name);
    for (let size = 0; size < file.length; size++) await cleanInRanges(Buffer.concat(parts).subarray(0, size));
    for (let size = 0; size < file.length; size++) removePosition(Buffer.concat(parts).subarray(0, size));
  }
  assert.equal(removePosition(Buffer.from('<svg><path d="l-48.1372-11.5756"/></svg>')), false);
});
