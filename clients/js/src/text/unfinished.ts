// Completes Markdown that is still being written, so that markers do not appear and then vanish.
import type { StateCore } from "markdown-it/browser";
import { address, formula, isLiteral } from "./markdown-inline.js";

/** Only this many characters at the end are examined. */
const tailMax = 1000;
/** The markers, and the formulas, addresses and escapes in which they do not count. */
const markers = new RegExp([formula.source, address.source, /\\.|`+|\*{1,3}|_{1,3}|~~?/.source].join("|"), "gu");
/** A link's definition up to its scheme. Until that is complete, it would turn all reference links into text. */
const startedDefinition = /^\[[^\]]+\]: *[a-z]{0,6}$/;

/** Holds back a last line that has only signs so far: it may become a list item, a rule, a fence or a table's second line. */
export function withoutUndecidedLine(text: string): string {
  const start = text.lastIndexOf("\n") + 1;
  if (startedDefinition.test(text.slice(start))) return text.slice(0, start);
  return /^[-+*_=#>~`|: ]*(?:\d{1,3}[.)]?[ *_`]*)?$/.test(text.slice(start)) ? text.slice(0, start) : text;
}

/** A markdown-it rule that runs before inline parsing, and completes the last paragraph, heading or cell. */
export function completeLastBlock({ tokens, env }: StateCore): void {
  if (!env.streaming) return;
  const last = tokens.filter((token) => token.content !== "").pop();
  if (last?.type !== "inline") return;
  const tail = last.content
    .slice(-tailMax)
    .replace(/(?:^|\n)\|.*$/, "") // a table's header, before its second line
    .replace(/(?:^|\s)[*_~`]{1,3}$/, ""); // a marker with nothing after it
  last.content = last.content.slice(0, -tailMax) + closed(tail, last.content.length <= tailMax);
}

/** Reduces an unfinished link to its label. If `whole` is set, the text starts its block, and its open code and styles are closed. */
function closed(text: string, whole: boolean): string {
  const open: string[] = [];
  for (const { 0: marker, index } of whole ? text.matchAll(markers) : []) {
    const innermost = open[open.length - 1] ?? "";
    const end = index + marker.length;
    if ((marker === "*" || marker === "_") && isLiteral(text, index)) continue;
    if (marker === innermost) open.pop();
    else if (end === text.length && innermost.startsWith(marker)) open[open.length - 1] = innermost.slice(marker.length);
    else if (innermost.startsWith("`") || !/^(?:[`*_]|~~)/.test(marker)) continue;
    else if (/\S/.test(text[end] ?? "") && !/\w/.test(text[index - 1] ?? "")) open.push(marker);
  }
  const closing = open.reverse().join("");
  if (closing.startsWith("`")) return text + closing;
  if (/\\\[[^[]*$/.test(text)) return text.trimEnd() + closing; // an escaped bracket starts no link
  return text.replace(/!?\[([^[\]`]*)(?:\](?:\([^)`]*)?)?$/, "$1").trimEnd() + closing;
}
