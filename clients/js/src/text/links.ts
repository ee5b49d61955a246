// Finds web addresses with linkify-it. The rules here add scripts without spaces, and tell file names from domains.
import { LinkifyIt, REBuilder, type Match } from "linkify-it";
import { unspaced } from "./characters.js";
import type { Link } from "./tree.js";

/** A longer word has no link, which limits the work for each character. */
export const addressMax = 4096;

class Patterns extends REBuilder {
  /** Punctuation that the titles of articles have between two words. */
  override get_path_extra(): RegExp {
    return new RegExp(`[\u2013\u2019\u00b7\u30fb](?=${this.get_pseudo_letter().source})|`);
  }
}

const finder = new LinkifyIt({ fuzzyLink: true, fuzzyEmail: false, rebuilder: new Patterns() })
  .tlds("mil app dev xyz online store tech blog cloud news wiki social travel".split(" "), true)
  .add("www.", { validate: (text, at, self) => Math.max(self.testSchemaAt(`//${text.slice(at)}`, "http:", 0) - 2, 0) });

/** Top-level domains that are more often a file extension or a word. They need a path to be a link. */
const ambiguous = /\.(a[cimst]|by|c[cls]|do|gs|i[dns]|la|m[dklmosy]|no|p[lmsy]|rs|s[chotv]|t[fo]|name|pro|web)(:\d+)?$/;
/** A capital after the last dot is a sentence that lacks its space. */
const bareDomain = /^[\w.-]+\.[a-z]+(?:[:/?#]|$)/;
/** Symbols could imitate the slash that ends a host. */
const readableHost = /^https?:\/\/[\p{L}\p{M}\p{N}.:[\]-]+(?:[/?#]|$)/iu;

/** An invisible character ends an address. The exception is the non-joiner, which Persian words contain. */
const words = /(?:[^\s<>`\p{Cf}\u115f\u1160\u3164\uffa0]|\u200c)+/gu;
const touchesStart = new RegExp(`[^!-}](?=https?://)|[_${unspaced}](?=https?://|www\\.)`, "gi");
const touchesEnd = new RegExp(`(\\.[a-z]{2,12}|:\\d{2,5})(?:[${unspaced}\\u2600-\\u27bf\\ud83c-\\ud83e]|[_~](?![_~]?[a-z\\d]))`, "gi");

/** Splits a string at its links. */
export function withLinks(text: string): (string | Link)[] {
  const pieces: (string | Link)[] = [];
  let done = 0;
  for (const { 0: word, index } of text.matchAll(words)) {
    if (word.length > addressMax || !/\.[^.]{2}|:\/\//.test(word)) continue;
    // The library needs a separator on both sides of an address. These replacements keep all indexes.
    const spaced = word.replace(touchesStart, " ").replace(touchesEnd, "$1 ");
    for (const match of finder.match(spaced) ?? []) {
      const address = trimmed(match.raw, word[match.index - 1]);
      const href = match.schema.startsWith("http") ? address : `https://${address}`;
      if (!isWebAddress(match, word) || !readableHost.test(href)) continue;
      pieces.push(text.slice(done, index + match.index), { type: "link", href, children: [address] });
      done = index + match.index + address.length;
    }
  }
  return [...pieces, text.slice(done)];
}

function isWebAddress({ schema, raw, index, lastIndex }: Match, word: string): boolean {
  const before = word[index - 1] ?? "";
  const after = word[lastIndex] ?? "";
  if (after === "@") return false; // a user name, not a host
  if (schema.startsWith("http")) return true;
  if (/[@./\\-]/.test(before) || /[(+]/.test(after)) return false; // part of an e-mail address, a path or a function call
  return schema === "www." || (bareDomain.test(raw) && (raw.includes("/") || !ambiguous.test(raw)));
}

/** Removes punctuation and stars from the end of an address, and also the marker that stands before it. */
function trimmed(address: string, before: string | undefined): string {
  const trailing = before === "_" || before === "~" ? `.,;:!?*${before}` : ".,;:!?*";
  let end = address.length;
  while (trailing.includes(address[end - 1]!)) end--;
  return address.slice(0, end);
}
