// Parses CommonMark with tables and strikethrough, and without HTML. internal/base/text/plain gives the same plain form.
// The library's self-contained build shares no module with links.ts, so none of it ends up in an app's first load.
import MarkdownIt, { type Token } from "markdown-it/browser";
import { withoutBidiControls } from "./characters.js";
import { plainText } from "./formatting.js";
import { inlineRules } from "./markdown-inline.js";
import { tableRules } from "./markdown-table.js";
import { blocksOf } from "./markdown-tree.js";
import { mentionFinder } from "./mentions.js";
import { annotated, parseText } from "./parse.js";
import { textOf, type Block, type TextOptions } from "./tree.js";
import { completeLastBlock, withoutUndecidedLine } from "./unfinished.js";

/** The options of `parseMarkdown`. */
export interface MarkdownOptions extends TextOptions {
  /** The text is still being written: open styles are closed, and what is undecided at its end is held back. */
  readonly streaming?: boolean;
}

/** The quotes, lists and list items that can enclose a block. */
const depthMax = 20;
/** The lines, and the characters that start or end inline elements, between two empty lines. */
const markersMax = 4000;

function newParser() {
  const parser = new MarkdownIt({ html: false, maxNesting: depthMax + 4 });
  parser.validateLink = () => true; // markdown-tree.ts decides, and keeps the label
  parser.normalizeLinkText = (address) => address; // decoding could make a host look like another
  parser.core.ruler.before("inline", "unfinished", completeLastBlock);
  return parser.use(inlineRules).use(tableRules);
}

const markdownParser = newParser().disable("strip_references");
const parserWithoutReferences = newParser().disable("reference");

/** Parses the text of a message that has `markdown` set. A text beyond the limits is parsed as by `parseText`. */
export function parseMarkdown(text: string, options: MarkdownOptions = {}): Block[] {
  const { people, streaming = false } = options;
  const tokens = tokensOf(streaming ? withoutUndecidedLine(text) : text, streaming);
  const mentionAt = mentionFinder(people);
  return tokens ? blocksOf(tokens, (inlines) => annotated(inlines, mentionAt)) : parseText(text, options);
}

/** Returns what Markdown shows, without markers and link destinations, as previews, notifications and search have it. */
export function plainMarkdown(text: string): string {
  const tokens = tokensOf(text, false);
  return tokens ? plainBlocks(blocksOf(tokens, (inlines) => inlines)) : plainText(text);
}

function tokensOf(text: string, streaming: boolean): Token[] | undefined {
  const source = withoutBidiControls(text).replace(/\r\n?/g, "\n");
  if (tooDense(source)) return undefined;
  let tokens = markdownParser.parse(source, { streaming });
  if (referencesHideText(tokens)) tokens = parserWithoutReferences.parse(source, { streaming });
  const tooDeep = tokens.some(({ type, level }) => level >= depthMax && (type === "blockquote_open" || type === "list_item_open"));
  return tooDeep ? undefined : tokens.filter((token) => !isDefinition(token));
}

const isDefinition = (token: Token): boolean => token.type === "reference_definition";

/** Reports whether a definition, such as `[1]: https://example.com`, is unused, a footnote or not an address, so that no link shows it. */
function referencesHideText(tokens: readonly Token[]): boolean {
  const linked = new Set<string>();
  for (const token of tokens.flatMap(({ children }) => children ?? [])) {
    const label = token.meta?.label;
    if (typeof label !== "string" || label.startsWith("^")) continue;
    if (/^(?:https?|mailto):/i.test(String(token.attrGet("href") ?? token.attrGet("src")))) linked.add(label);
  }
  return tokens.filter(isDefinition).length > linked.size;
}

/** Reports whether a text has too many markers, or tables with more cells than it has characters: short rows are filled up. */
function tooDense(text: string): boolean {
  let markers = 0;
  let columns = 0;
  let cells = 0;
  for (const line of text.split("\n")) {
    if (/^[ \t]*$/.test(line)) {
      markers = 0;
      columns = 0;
    }
    if (/^[-|:> \t]*$/.test(line)) columns = Math.max(columns, line.split("|").length - 1);
    cells += columns;
    markers += 1 + line.replace(/[^*_~`[\]<]+/g, "").length;
    if (markers > markersMax) return true;
  }
  return cells > text.length;
}

const lines = (all: string[]): string => all.filter(Boolean).join("\n");
const plainBlocks = (blocks: readonly Block[]): string => lines(blocks.map(plainBlock));

function plainBlock(block: Block): string {
  switch (block.type) {
    case "pre":
      return block.text;
    case "quote":
      return plainBlocks(block.blocks);
    case "list":
      return lines(block.items.map((item, i) => (block.start === undefined ? "- " : `${block.start + i}. `) + plainBlocks(item)));
    case "table":
      return lines(block.rows.map((row) => row.map(textOf).filter(Boolean).join(" ")));
    case "rule":
      return "";
    default:
      return textOf(block.children);
  }
}
