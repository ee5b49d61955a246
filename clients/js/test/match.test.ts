// The matcher gives the results of the server's, on the vectors that they share.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { matchRanges } from "../src/index.js";
import { attachedText, fold, partsOf } from "../src/match.js";

const vectors = JSON.parse(readFileSync(process.env.PARLEY_JS + "../../wire/testdata/search-vectors.json", "utf8")) as {
  folds: { text: string; folded: string }[];
  queries: { query: string; parts: string[] | null }[];
  matches: { query: string; text: string; ranges: number[] | null }[];
  texts: { kind: string; body: string; text: string }[];
};

test("texts fold as on the server", () => {
  assert.ok(vectors.folds.length > 0);
  for (const { text, folded } of vectors.folds) assert.deepEqual([fold(text), fold(text, [])], [folded, folded], text);
});

test("queries have the server's parts and limits", () => {
  assert.ok(vectors.queries.length > 0);
  for (const { query, parts } of vectors.queries) {
    if (parts) assert.deepEqual(partsOf(query), parts, query);
    else assert.throws(() => partsOf(query), { code: "bad_request" }, query);
  }
  assert.deepEqual(matchRanges("", "an invalid query highlights nothing"), []);
});

test("matches have the server's ranges", () => {
  assert.ok(vectors.matches.length > 0);
  for (const { query, text, ranges } of vectors.matches)
    assert.deepEqual(matchRanges(query, text).flat(), ranges ?? [], `${query} in ${text}`);
});

test("only the caption and the file names of an attachment are searched", () => {
  const attachments = vectors.texts.filter((v) => ["image", "video", "audio", "document"].includes(v.kind));
  assert.ok(attachments.length > 0);
  for (const { body, text } of attachments) assert.equal(attachedText(new TextEncoder().encode(body)), text, body);
});
