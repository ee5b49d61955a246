// Finds web addresses. linkify-it's patterns decide where a host and a path end. The rules here decide where an address
// can start, tell file names from domains, and add the scripts that have no spaces.
import { REBuilder } from "linkify-it";
import { lengthAt, preceding, unspaced } from "./characters.js";
import type { Link } from "./tree.js";

/** A longer word has no link, which limits the work for each character. */
export const addressMax = 4096;

class Patterns extends REBuilder {
  /** Browsers also open hosts that have underscores. */
  override get_domain(): RegExp {
    return new RegExp(`${this.get_pseudo_letter().source}(?:[-_]{0,4}${this.get_pseudo_letter().source}){0,62}`);
  }

  /** Punctuation that the titles of articles have between two words. */
  override get_path_extra(): RegExp {
    return new RegExp(`[\u2013\u2019\u00b7\u30fb](?=${this.get_pseudo_letter().source})|`);
  }
}

/** Matches from the `//` to the end of an address. */
const address = new Patterns().get_http_validator();

/** An invisible character ends an address. The exceptions are the joiners, which Persian and Indic words contain. */
const words = /(?:[^\s<>`\p{Cf}\u115f\u1160\u3164\uffa0]|\u200c|\u200d)+/gu;
/** A scheme, or the first label of a host. */
const start = /(https?:\/\/)|[a-z\d][a-z\d-]{0,62}\./gi;
/** A host in ASCII that a sentence, an emoji or a marker follows without a space. */
const touchedHost = new RegExp(
  `^[\\w.-]{1,253}\\.[a-z]{2,12}(?::\\d+)?(?=${unspaced.source}|[\\u2600-\\u27bf\\ud83c-\\ud83e]|[_~](?![_~]?[a-z\\d]))`,
);
/** Symbols could imitate the slash that ends a host. */
const readableHost = /^[\p{L}\p{M}\p{N}_.:[\]-]+(?:[/?#]|$)/u;
const passwordAndAt = /(?::[^/@]{0,100})?@/y;

const generic = /^(com|org|net|edu|gov|mil|info|biz|app|dev|xyz|online|shop|store|tech|blog|cloud|news|wiki|social|travel|museum)$/;
const country = new RegExp(
  "^(a[c-gilmoq-uwxz]|b[abd-jm-or-twyz]|c[acdf-ik-oru-z]|d[ejkmoz]|e[cegr-u]|f[i-kmor]|g[ad-il-np-uwy]|h[kmnrtu]|i[del-oq-t]|j[emop]|" +
    "k[eg-imnprwyz]|l[a-cikr-vy]|m[ac-eghk-z]|n[ace-gilopruz]|om|p[ae-hk-nr-twy]|qa|r[eosuw]|s[a-eg-ik-or-vx-z]|t[cdf-hj-ortvwz]|" +
    "u[agksyz]|v[aceginu]|w[fs]|y[et]|z[amw])$",
);
/** Country codes that are more often a file extension or a word. They need a path to be a link. */
const ambiguous = /^(a[cimst]|by|c[cl]|do|gs|i[dns]|la|m[dklmosy]|no|p[lmsy]|rs|s[chotv]|t[fo])$/;

/** Splits a string at its links. */
export function withLinks(text: string): (string | Link)[] {
  const pieces: (string | Link)[] = [];
  let done = 0;
  for (const { 0: word, index } of text.matchAll(words)) {
    if (word.length > addressMax || !/[.:]./.test(word)) continue;
    start.lastIndex = 0;
    for (let match = start.exec(word); match; match = start.exec(word)) {
      const scheme = match[1] ?? "";
      if (!canStart(preceding(word, match.index), scheme)) continue;
      const from = match.index + scheme.length;
      const rest = hostAndPath(word.slice(from), word[match.index - 1]);
      const isUserName = lengthAt(passwordAndAt, word, from + rest.length) > 0;
      const isCall = word[from + rest.length] === "(";
      start.lastIndex = Math.max(start.lastIndex, from + rest.length);
      if (!readableHost.test(rest) || isUserName || (!scheme && (isCall || !hasDomain(rest)))) continue;
      pieces.push(text.slice(done, index + match.index), { type: "link", href: (scheme || "https://") + rest, children: [scheme + rest] });
      done = index + from + rest.length;
    }
  }
  return [...pieces, text.slice(done)];
}

/** A scheme is not the end of a longer one, and a host without a scheme is not part of a word, a path or an e-mail address. */
function canStart(before: string, scheme: string): boolean {
  if (scheme) return !/[a-z\d]$/i.test(before);
  return unspaced.test(before.slice(-1)) || !/(?:[\p{L}\p{N}\p{M}@./\\-]|[\p{L}\p{N}]_)$/u.test(before);
}

/** Returns the address that a text starts with. Punctuation and stars at its end are left out, as is the marker that preceded it. */
function hostAndPath(text: string, before: string | undefined): string {
  const trailing = before === "_" || before === "~" ? `.,;:!?*${before}` : ".,;:!?*";
  let end = Math.max(lengthAt(address, `//${touchedHost.exec(text)?.[0] ?? text}`, 0) - 2, 0);
  while (end > 0 && trailing.includes(text[end - 1]!)) end--;
  return text.slice(0, end);
}

/** Reports whether an address needs no scheme. A capital after the last dot is a sentence that lacks its space. */
function hasDomain(text: string): boolean {
  const [, ending = "", path] = /^[\w.-]+\.([a-z]+)(?::\d+)?(?:(\/)|[?#]|$)/.exec(text) ?? [];
  return /^www\./i.test(text) || generic.test(ending) || (country.test(ending) && (path !== undefined || !ambiguous.test(ending)));
}
