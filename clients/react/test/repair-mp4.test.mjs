// Recordings in which WebKit has repeated a box or cut off a fragment.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { transform } from "esbuild";

const { code } = await transform(readFileSync(new URL("../src/attachments/repair-mp4.ts", import.meta.url)), { loader: "ts" });
const { repairMp4 } = await import(`data:text/javascript,${encodeURIComponent(code)}`);

const boxes = (names) => names.replace(/(\w+) ?/g, (_, name) => `\0\0\0${String.fromCharCode(4 + name.length)}${name}`);
const repaired = (file) => Buffer.concat(repairMp4(new TextEncoder().encode(file).buffer)).toString();
const sound = boxes("ftyp moov moof1 mdat moof2 mdat");

test("a repeated box is dropped, and everything else stays", () => {
  assert.equal(repaired(boxes("ftyp ftyp moov moof1 mdat moof2 moof2 mdat")), sound);
  const toTheEnd = `${sound}${boxes("moof3")}\0\0\0\0mdat`;
  const largeSize = `${boxes("ftyp moov moof1")}\0\0\0\x01mdat`;
  const noFragments = boxes("ftyp moov mdat1").slice(0, -1);
  for (const file of ["", sound, sound + boxes("mfra"), toTheEnd, largeSize, noFragments, boxes("mdat1 mdat2"), "not an MP4 file"]) {
    assert.equal(repaired(file), file);
  }
});

test("a last fragment that is cut off is dropped", () => {
  const samples = boxes("mdat123");
  for (let length = 0; length < samples.length; length++) {
    assert.equal(repaired(sound + boxes("moof3 moof3") + samples.slice(0, length)), sound);
  }
});

test("a file without audio is empty", () => {
  assert.equal(repaired(boxes("ftyp ftyp moov")), "");
  assert.equal(repaired(boxes("ftyp ftyp moov moof1 moof1 mdat1").slice(0, -1)), "");
});
