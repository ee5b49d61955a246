// Compares the catalogs with the texts in the source. `npm run texts` lists the differences.
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { transform } from "esbuild";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));

const literal = /"(?:[^"\\]|\\.)*"/g;
/** A call of `t` or `rich`. It captures the first argument if that consists of string literals. */
const calls = new RegExp(String.raw`(?<![\w.])(?:t|rich)\(\s*(?:(${literal.source}(?:\s*\+\s*${literal.source})*)\s*[,)]|.*)`, "g");

/** Returns the English texts that a directory passes to `t` and `rich`. */
function textsIn(directory) {
  const texts = new Set();
  for (const name of readdirSync(directory, { recursive: true }).sort()) {
    if (!/\.tsx?$/.test(name) || name === "base/i18n.ts") continue;
    for (const [call, argument] of readFileSync(join(directory, name), "utf8").matchAll(calls)) {
      if (!argument) throw new Error(`${name}: the text must be a string literal, or several joined by +: ${call}`);
      const pieces = argument.match(literal).map((piece) => JSON.parse(piece));
      texts.add(pieces.join(""));
    }
  }
  return texts;
}

/** Returns the texts by source directory. The messenger's catalogs have only what the package's lack. */
export function usedTexts() {
  const [components, messenger] = [here("src"), here("../../web/src")];
  const shared = new Set([...textsIn(components), ...textsIn(here("../react-native/src"))]);
  return new Map([
    [components, [...shared]],
    [messenger, [...textsIn(messenger)].filter((text) => !shared.has(text))],
  ]);
}

const placeholders = (text) => new Set(text.match(/\{\w+\}/g));

/** Returns what is wrong with a catalog, one line for each fault. */
export function compare(texts, catalog, language) {
  const categories = new Intl.PluralRules(language).resolvedOptions().pluralCategories;
  const faults = Object.keys(catalog)
    .filter((text) => !texts.includes(text))
    .map((text) => `unused: ${text}`);
  for (const text of texts) {
    if (!Object.hasOwn(catalog, text)) {
      faults.push(`missing: ${text}`);
      continue;
    }
    const entry = catalog[text];
    const plural = typeof entry === "object";
    // Spanish has "many" only for whole millions, where "other" will do.
    const lacking = categories.filter((c) => !entry[c] && !(language === "es" && c === "many"));
    if ((plural || (text.includes("|") && text.includes("{count}"))) && lacking.length > 0)
      faults.push(`no plural form ${lacking.join(", ")}: ${text}`);
    const wanted = placeholders(text);
    for (const [category, form] of Object.entries(plural ? entry : { other: entry })) {
      const found = placeholders(form);
      if (wanted.has("{count}") && ["zero", "one", "two"].includes(category)) found.add("{count}"); // these may spell the number out
      if (found.size !== wanted.size || [...found].some((name) => !wanted.has(name)))
        faults.push(`other placeholders in "${form}": ${text}`);
    }
  }
  return faults;
}

/** Returns the faults of all catalogs. Each of the package's languages needs one in the messenger too. */
export async function catalogFaults() {
  const files = readdirSync(here("src/locales")).filter((name) => name !== "index.ts");
  const faults = [];
  for (const [directory, texts] of usedTexts()) {
    for (const name of files) {
      const file = join(directory, "locales", name);
      const { code } = await transform(readFileSync(file, "utf8"), { loader: "ts" });
      const { default: catalog } = await import(`data:text/javascript,${encodeURIComponent(code)}`);
      faults.push(...compare(texts, catalog, name.replace(".ts", "")).map((fault) => `${file}: ${fault}`));
    }
  }
  return faults;
}

if (process.argv[1] === here("texts.mjs")) {
  for (const fault of await catalogFaults()) {
    console.log(fault);
    process.exitCode = 1;
  }
}
