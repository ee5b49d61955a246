// The catalogs of the package and the messenger match the source.
import assert from "node:assert/strict";
import { test } from "node:test";
import { catalogFaults, compare } from "../texts.mjs";

test("every catalog has exactly the texts in use, with their placeholders and plural forms", async () => {
  assert.deepEqual(await catalogFaults(), []);
});

test("the comparison reports each kind of fault", () => {
  const texts = ["Send", "Block {name}?", "{count} file|{count} files", "{count} day|{count} days"];
  const catalog = {
    Gone: "Weg",
    "Block {name}?": "{user} blockieren?",
    "{count} file|{count} files": { other: "{count} Dateien" },
    "{count} day|{count} days": { one: "ein Tag", other: "Tage" },
  };
  assert.deepEqual(compare(texts, catalog, "de"), [
    "unused: Gone",
    "missing: Send",
    'other placeholders in "{user} blockieren?": Block {name}?',
    "no plural form one: {count} file|{count} files",
    'other placeholders in "Tage": {count} day|{count} days',
  ]);
});
