// The order of emoji search results, without a browser, whose fonts would decide which emoji take part.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const { outputFiles } = await build({
  entryPoints: [fileURLToPath(new URL("../src/reactions/emoji-data.ts", import.meta.url))],
  bundle: true,
  packages: "external",
  format: "esm",
  write: false,
});
const { searchEmoji } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);

test("a name that starts with the query comes first, but not before a whole word", () => {
  const keywords = { "hand with index finger and thumb crossed": "money", "thumbs up": "thumb", carrot: "food", automobile: "car" };
  const all = Object.entries(keywords).map(([name, keyword]) => ({ name, words: ` ${name} ${keyword}` }));
  const first = (query) => searchEmoji(all, query)[0].name;
  assert.deepEqual(["thumb", "thum", "car"].map(first), ["thumbs up", "thumbs up", "automobile"]);
});
