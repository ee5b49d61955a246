// Recordings in which WebKit has repeated a box.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { transform } from "esbuild";

const { code } = await transform(readFileSync(new URL("../src/attachments/repair-mp4.ts", import.meta.url)), { loader: "ts" });
const { withoutRepeatedBoxes } = await import(`data:text/javascript,${encodeURIComponent(code)}`);

const boxes = (names) => names.replace(/(\w+) ?/g, (_, name) => `\0\0\0${String.fromCharCode(4 + name.length)}${name}`);
const repaired = (file) => Buffer.concat(withoutRepeatedBoxes(new TextEncoder().encode(file).buffer)).toString();

test("a repeated box is dropped, and everything else stays", () => {
  const sound = boxes("ftyp moov moof1 mdat moof2 mdat");
  assert.equal(repaired(boxes("ftyp ftyp moov moof1 mdat moof2 moof2 mdat")), sound);
  for (const file of ["", sound, sound.slice(0, -1), `${sound}\0\0\0\0mdat`, boxes("mdat1 mdat2"), "not an MP4 file"]) {
    assert.equal(repaired(file), file);
  }
});
