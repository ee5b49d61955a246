// WhatsApp's formatting: *bold*, _italic_, ~strike~, `code` and ```blocks```. The time is linear in the text's length.
import { linked } from "../base/links.ts";
import type { Person } from "../state/live.ts";
import { marked } from "./mentions.ts";

/** Span is a piece of a message. Styles nest at most three deep, because none nests in itself. */
export type Span =
  | string
  | { readonly type: "strong" | "em" | "s"; readonly children: readonly Span[] }
  | { readonly type: "code" | "block" | "mention"; readonly text: string }
  | { readonly type: "link"; readonly text: string; readonly href: string };

const styles = { "*": "strong", _: "em", "~": "s" } as const;
type Marker = keyof typeof styles;

const code = /```([^]+?)```|`([^`\n]+)`/g;
const markers = /\*+|_+|~+|\n/g;
const afterWord = /(?<=[\p{L}\p{N}\p{Mc}\\]|\p{L}\p{M}{1,4})/uy;
const beforeWord = /[\p{L}\p{N}]/uy;

/** Splits a text into spans. Markers inside code, links, mentions and words stay as they are. */
export function parse(text: string, people: readonly Person[] = []): Span[] {
  const spans: Span[] = [];
  let open: { marker: string; span: number }[] = [];
  let at = 0; // everything before this is in spans

  const matches = (pattern: RegExp, index: number) => {
    pattern.lastIndex = index;
    return pattern.test(text);
  };
  const filled = (index: number) => /\S/.test(text[index] ?? "");
  const add = (span: Span, length: number) => {
    if (length > 0) spans.push(span);
    at += length;
  };

  function addMarker(marker: Marker) {
    const i = open.findIndex((o) => o.marker === marker);
    if (i >= 0 && filled(at - 1) && !matches(beforeWord, at + 1)) {
      const children = spans.splice(open[i]!.span).slice(1);
      open.length = i;
      return add({ type: styles[marker], children }, 1);
    }
    if (filled(at + 1) && !matches(afterWord, at)) open = [...open.slice(0, i < 0 ? undefined : i), { marker, span: spans.length }];
    add(marker, 1);
  }

  function addWords(words: string) {
    const start = at;
    for (const { 0: run, index } of words.matchAll(markers)) {
      add(text.slice(at, start + index), start + index - at);
      if (run === "\n") open = [];
      if (run in styles) addMarker(run as Marker);
      else add(run, run.length);
    }
    add(text.slice(at, start + words.length), start + words.length - at);
  }

  function addProse(prose: string) {
    for (const part of linked(prose)) {
      if (typeof part !== "string") addLink(part.text);
      else
        for (const piece of people.length > 0 ? marked(part, people) : [part]) {
          if (typeof piece === "string") addWords(piece);
          else add({ type: "mention", text: piece.text }, piece.text.length);
        }
    }
  }

  /** A marker at the end of an address belongs to the address, unless it closes a style. */
  function addLink(address: string) {
    let end = address.length;
    for (const { marker } of open) if (address[end - 1] === marker) end--;
    for (const part of linked(address.slice(0, end)))
      add(typeof part === "string" ? part : { type: "link", ...part }, (typeof part === "string" ? part : part.text).length);
    addWords(address.slice(end));
  }

  for (const { 0: whole, 1: block, 2: inline, index } of text.matchAll(code)) {
    addProse(text.slice(at, index));
    if (block === undefined) add({ type: "code", text: inline! }, whole.length);
    else add({ type: block.includes("\n") ? "block" : "code", text: block.replace(/^\n|\n$/g, "") }, whole.length);
    if (block?.includes("\n")) open = [];
  }
  addProse(text.slice(at));
  return joined(spans);
}

/** Joins neighbouring strings, so that a search match is not split by a marker that stayed text. */
function joined(spans: readonly Span[]): Span[] {
  const out: Span[] = [];
  for (const span of spans) {
    const last = out.at(-1);
    if (typeof span === "string" && typeof last === "string") out[out.length - 1] = last + span;
    else out.push(typeof span !== "string" && "children" in span ? { ...span, children: joined(span.children) } : span);
  }
  return out;
}

const textOf = (span: Span): string =>
  typeof span === "string" ? span : "children" in span ? span.children.map(textOf).join("") : span.text;

/** Returns a text without its formatting markers. */
export const unformatted = (text: string): string => (/[*_~`]/.test(text) ? parse(text).map(textOf).join("") : text);
