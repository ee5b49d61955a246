// The place of a location card, without a browser.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const entryPoints = [fileURLToPath(new URL("../src/text/place.ts", import.meta.url))];
const { outputFiles } = await build({ entryPoints, bundle: true, format: "esm", write: false });
const { locationOf } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);

test("a location with a null field shows as one without it", () => {
  const card = { type: "location", latitude: 1, longitude: 2 };
  assert.equal(locationOf(card).latitude, 1);
  for (const field of ["name", "address", "accuracy"]) assert.deepEqual(locationOf({ ...card, [field]: null }), locationOf(card));
});
