// The matcher of internal/base/text/match. wire/testdata/search-vectors.json has the expected results.
import { ParleyError } from "./errors.js";
import type { MatchRange } from "./search-api.js";

const queryMax = 1024;
const partsMax = 64;
const rangesMax = 32;
const cacheMax = 65_536;

/** Lower-case characters that Unicode does not decompose, each followed by what people type instead. */
const letters = ` ßss æae œoe þth ðd đd ħh łl øo əe ґг ٱا ىي یي کك ةه ךכ םמ ןנ ףפ ץצ ‘' ’' ʼ' “" ”" „"`;
// eslint-disable-next-line no-misleading-character-class -- it matches marks one by one
const omitted = /[\u0640\p{Cf}]|(?=\p{M})[\u0300-\u036f\u0591-\u05c7\u0610-\u06ed\u1ab0-\u1aff\u1dc0-\u1dff\u20d0-\u20ff\ufe00-\ufe2f]/u;
/** These pairs stay one letter, so that и does not match й, か does not match が, and 하 does not match 한. */
const joined = /^(?:и\u0306|[ぁ-ゖ][\u3099\u309a]|[\u1100-\u1112가-힣][\u1161-\u1175\u11a8-\u11c2])$/;

/** Folds one character of a decomposition. */
function simplify(d: string): string {
  if (omitted.test(d)) return "";
  const c = d.toUpperCase().toLowerCase();
  return (
    letters
      .split(" ")
      .find((pair) => pair[0] === c)
      ?.slice(1) ??
    c
      .replace(/\p{White_Space}/u, " ")
      .replace(/\p{Pd}/u, "-")
      .replace(/[ァ-ヶ]/, (k) => String.fromCharCode(k.charCodeAt(0) - 0x60))
      .replace(/[٠-٩۰-۹]/, (n) => String(n.charCodeAt(0) & 15))
  );
}

const cache = new Map<string, (readonly [decomposed: string, folded: string])[]>();

function steps(c: string): (readonly [string, string])[] {
  let all = cache.get(c);
  if (!all) {
    // The decompositions of Korean letters that stand alone, as in ㅋㅋㅠㅠ, would join into syllables.
    all = [...(/[\u3131-\u318e]/.test(c) ? c : c.normalize("NFKD"))].map((d) => [d, simplify(d)]);
    if (cache.size < cacheMax) cache.set(c, all);
  }
  return all;
}

/**
 * Removes case, accents, character width and invisible characters, and reduces each run of white space to one space.
 * For each UTF-16 unit of the result, `sources` gets the range of the text that it came from.
 */
export function fold(text: string, sources?: [number, number][]): string {
  if (!sources && !/[^ -~\t-\r]/.test(text)) return text.toLowerCase().replace(/\s+/g, " ");
  const out: string[] = [];
  let at = 0;
  for (const c of text) {
    const end = at + c.length;
    for (const [d, folded] of steps(c)) {
      const last = out.at(-1) ?? "";
      const letter = d >= "\u0306" && joined.test(last + d) ? (last + d).normalize("NFC") : "";
      if (letter.length === 1) {
        out[out.length - 1] = letter;
        if (sources) sources.at(-1)![1] = end;
      } else if (folded !== " " || last !== " ") {
        for (let i = 0; i < folded.length; i++) {
          out.push(folded[i]!);
          sources?.push([at, end]);
        }
      }
    }
    at = end;
  }
  return out.join("");
}

/** Returns the folded parts of a query. It throws `bad_request` where the server would. */
export function partsOf(query: string): string[] {
  const bad = (why: string) => new ParleyError("bad_request", "the query " + why);
  if (query.length > 2 * queryMax || [...query].length > queryMax) throw bad(`is longer than ${queryMax} characters`);
  const folded = fold(query);
  const quoted = folded.replace(/[«»‹›「」『』《》〈〉〝〞〟‟]/g, '"');
  const parts = [
    ...new Set(
      (/[^" ]/.test(quoted) ? quoted : folded) // a query of only such marks searches for them
        .split('"')
        .flatMap((s, i) => (i % 2 ? s.trim() : s.split(" ")))
        .filter(Boolean),
    ),
  ];
  if (parts.length === 0) throw bad("is empty");
  return parts.slice(0, partsMax);
}

/** Returns where the parts occur in a text, or nothing unless all of them do. */
export function rangesOf(parts: readonly string[], text: string): MatchRange[] {
  const folded = fold(text);
  if (!parts.every((p) => folded.includes(p))) return [];
  const sources: [number, number][] = [];
  const found: [number, number][] = [];
  fold(text, sources);
  for (const p of parts) {
    for (let i = folded.indexOf(p); i >= 0; i = folded.indexOf(p, i + p.length))
      found.push([sources[i]![0], sources[i + p.length - 1]![1]]);
  }
  const merged: [number, number][] = [];
  const marks = /\p{M}*/uy;
  for (const range of found.sort((a, b) => a[0] - b[0])) {
    if (range[0] > (merged.at(-1)?.[1] ?? -1)) {
      if (merged.length === rangesMax) break;
      merged.push(range);
    }
    const last = merged.at(-1)!;
    marks.lastIndex = Math.max(last[1], range[1]);
    marks.test(text);
    last[1] = marks.lastIndex;
  }
  return merged;
}

/**
 * Returns the first 32 places to highlight in a text, as a search would.
 * It is empty if the text does not match or the query is invalid.
 */
export function matchRanges(query: string, text: string): MatchRange[] {
  try {
    return rangesOf(partsOf(query), text);
  } catch {
    return [];
  }
}

/** Returns the caption and the file names in attachment metadata, one on each line. */
export function attachedText(data: Uint8Array, captionForm = (caption: string) => caption): string {
  try {
    const { caption, files } = JSON.parse(new TextDecoder("utf-8", { ignoreBOM: true }).decode(data)) as {
      caption?: unknown;
      files?: ({ name?: unknown } | null)[];
    };
    return [typeof caption === "string" && captionForm(caption), ...(Array.isArray(files) ? files.slice(0, 10).map((f) => f?.name) : [])]
      .filter((s) => typeof s === "string" && s)
      .join("\n");
  } catch {
    return "";
  }
}
