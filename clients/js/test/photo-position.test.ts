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
