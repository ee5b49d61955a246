// The markers that people type: *bold*, _italic_, ~strike~, `code` and ```blocks```. The time is linear in the text's length.
// internal/base/text/plain has the same rules, and wire/testdata/text-vectors.json the expected results.
import { lengthAt, preceding, withoutBidiControls } from "./characters.js";
import { apostrophes, enclosed, inExpression, isPattern, opensNothing } from "./literal.js";
import type { MentionFinder } from "./mentions.js";
import { joined, textOf, type Inline } from "./tree.js";

const styles: Record<string, "strong" | "em" | "s"> = { "*": "strong", _: "em", "~": "s" };

const code = /```([^]+?)```|`([^`\n]+)`/g;
const afterWord = /(?:[\p{L}\p{N}\p{Mc}\\@]|\p{L}\p{M}{1,4})$/u;
const beforeWord = /[\p{L}\p{N}]/uy;
/** The rest of an address from its `://` or its top-level domain, without the punctuation and the markers at its end. */
const addressRest = /(?::\/\/|\.[a-z]{2,12}[/?#])(?:[!#-;=?-_a-~\p{L}\p{N}\p{M}]*[/=\p{L}\p{N}\p{M}])?/uy;

/** Splits a text at its code blocks. Prose has the even indexes, and code the odd ones. */
export function splitAtBlocks(text: string): string[] {
  const parts: string[] = [];
  let at = 0;
  for (const { 0: whole, 1: block, index } of text.matchAll(code)) {
    if (!block?.includes("\n")) continue;
    parts.push(text.slice(at, index).replace(/\n$/, ""), block.replace(/^\n|\n$/g, ""));
    at = index + whole.length;
    if (text[at] === "\n") at++;
  }
  return [...parts, text.slice(at)];
}

/** Finds the styles and the code in prose. Markers inside code, addresses, mentions and words stay. No style nests in itself. */
export function styled(text: string, mentionAt?: MentionFinder): Inline[] {
  const pieces: Inline[] = [];
  const open: { marker: string; piece: number; at: number }[] = [];
  const filled = (index: number) => /\P{White_Space}/u.test(text[index] ?? "");

  function addMarker(marker: string, at: number) {
    const same = open.findIndex((o) => o.marker === marker);
    if (same >= 0 && filled(at - 1) && lengthAt(beforeWord, text, at + 1) < 0 && !isPattern(text, open[same]!.at, at)) {
      const children = joined(pieces.splice(open[same]!.piece).slice(1));
      pieces.push({ type: styles[marker]!, children });
      open.length = same;
      return;
    }
    if (filled(at + 1) && !afterWord.test(preceding(text, at)) && !inExpression(text, at) && !opensNothing(text, at)) {
      if (same >= 0) open.length = same;
      open.push({ marker, piece: pieces.length, at });
    }
    pieces.push(marker);
  }

  const tokens = /```([^\n]+?)```|`([^`\n]+)`|\*+|_+|~+|[\n@:.]/g;
  let done = 0; // everything before this is in pieces
  for (let match = tokens.exec(text); match; match = tokens.exec(text)) {
    const { 0: token, index } = match;
    const codeText = match[1] ?? match[2];
    if (match[2] && apostrophes(text, index, tokens.lastIndex)) {
      tokens.lastIndex = index + 1;
    } else if (codeText || (styles[token] && !enclosed(text, index))) {
      pieces.push(text.slice(done, index));
      done = tokens.lastIndex;
      if (codeText) pieces.push({ type: "code", text: codeText });
      else addMarker(token, index);
    } else if (token === "\n") {
      open.length = 0;
    } else {
      const skipped = token === "@" ? (mentionAt?.(text, index)?.text.length ?? 0) : lengthAt(addressRest, text, index);
      if (skipped > 0) tokens.lastIndex = index + skipped;
    }
  }
  return joined([...pieces, text.slice(done)]);
}

/** Returns a text without its formatting markers, as previews, notifications and search have it. List and quote signs stay. */
export function plainText(text: string): string {
  if (!/[*_~`\u202a-\u202e\u2066-\u2069]/.test(text)) return text;
  return splitAtBlocks(withoutBidiControls(text))
    .map((part, i) => (i % 2 === 1 ? part : textOf(styled(part))))
    .filter(Boolean)
    .join("\n");
}
