// The direction of a text. Browsers take it from the first letter, but a name, a link or code says nothing about the sentence.
import { parseText, type Block, type Inline, type Mentionable } from "@parleychat/client/text";
import { rightToLeftText } from "../base/i18n.ts";

type Direction = "ltr" | "rtl";
type Nodes = readonly (Block | Inline)[];
/** Returns the people whom a text can mention. It is called only for a text with right-to-left letters. */
type People = () => readonly Mentionable[];

// The parts are regular expression literals, because the build for Hermes expands Unicode properties and cannot do so in a template.
const rtl = rightToLeftText.source;
const noLetter = /[^\p{L}]/u.source;
const capitalisedWords = /\p{Lu}[\p{L}'-]*(?: \p{Lu}[\p{L}'-]*){1,2}/u.source;
const oneWord = /[\p{L}\p{N}](?:[\p{L}\p{N}\p{M}_.-]*[\p{L}\p{N}\p{M}])?/u.source;
const atSign = /(?<![\p{L}\p{N}])@/u.source;
/** Two or three capitalised words are one name if right-to-left text follows: two words of it, or one that ends the text. */
const fullName = `${capitalisedWords}(?=[,:،]? ${rtl}{1,30}(?:${noLetter}+${rtl}|${noLetter}*$))`;

/** An @ and a name that is not a mention, as in a direct chat. */
export const handle = new RegExp(`${atSign}(?:${fullName}|${oneWord})`, "gu");

const examined = 2_000; // characters

function firstLetter(text: string): Direction | undefined {
  const letter = /\p{L}/u.exec(text)?.[0];
  return letter === undefined ? undefined : rightToLeftText.test(letter) ? "rtl" : "ltr";
}

function wordsOf(node: Block | Inline): string {
  if (typeof node === "string") return node.replace(handle, "");
  if (node.type === "link") return "";
  const inner: Nodes = "children" in node ? node.children : "blocks" in node ? node.blocks : "items" in node ? node.items.flat() : [];
  return inner.map(wordsOf).join("");
}

/** Returns the direction of a parsed text's own words, if it has any. */
export const directionOfWords = (nodes: Nodes): Direction | undefined => firstLetter(nodes.map(wordsOf).join(""));

/** Returns the direction of a text as it was written, or undefined if it has no right-to-left letter or no word. */
export function directionOf(text: string, people: People): Direction | undefined {
  const start = text.slice(0, examined);
  return rightToLeftText.test(start) ? directionOfWords(parseText(start, { people: people() })) : undefined;
}

/** Returns the `dir` of an input. Where the browser is right it stays "auto", which gives each line its own direction. */
export function inputDirection(text: string, people: People): Direction | "auto" {
  const direction = directionOf(text, people);
  return direction && direction !== firstLetter(text) ? direction : "auto";
}

/** Returns the invisible character that starts a text in a direction. */
export const markOf = (direction: Direction | undefined): string => (direction ? { ltr: "\u200e", rtl: "\u200f" }[direction] : "");

/** Keeps each @ at the start of its name, in a text of the other direction. */
export const withNamesMarked = (text: string, direction: Direction | undefined): string =>
  direction ? text.replace(handle, (name) => (firstLetter(name) === direction ? name : markOf(firstLetter(name)) + name)) : text;

/** Returns a plain line with the marks that make it read in a direction. Most lines need none. */
export const directed = (line: string, direction: Direction | undefined): string =>
  (direction === firstLetter(line) ? "" : markOf(direction)) + withNamesMarked(line, direction);
