// Removing a position must not damage a photo whose metadata is unusual or wrong.
import assert from "node:assert/strict";
import { test } from "node:test";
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

test("a video loses its position, and keeps its frames", () => {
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
    for (let size = 0; size < file.length; size++) removePosition(Buffer.concat(parts).subarray(0, size));
  }
  assert.equal(removePosition(Buffer.from('<svg><path d="l-48.1372-11.5756"/></svg>')), false);
});
