// Keeps the text of a table's row that has more cells than the header, and breaks a cell's line at <br>.
import type { MarkdownIt, StateCore } from "markdown-it/browser";
import { formula } from "./markdown-inline.js";

/** Stands for a pipe while the blocks are parsed. The library has replaced every NUL of the text by then. */
const hiddenPipe = "\0";
const codeOrFormula = new RegExp(`\`[^\`]+\`|${formula.source}|\\\\.`, "g");

/** A markdown-it plugin with these rules. */
export function tableRules(parser: MarkdownIt): void {
  parser.core.ruler.before("block", "hide_pipes", hideExtraPipes);
  parser.core.ruler.after("block", "restore_pipes", restorePipes);
  parser.core.ruler.after("inline", "cell_breaks", breakCells);
}

/** A line that only looks like a row, as in a block of code, gets its pipes back like any other. */
function hideExtraPipes(state: StateCore): void {
  const lines = state.src.split("\n");
  let columns = 0;
  for (const [i, line] of lines.entries()) {
    columns = /^[> \t]*$/.test(line) ? 0 : Math.max(columns, columnsOf(line));
    const isHeader = columnsOf(lines[i + 1] ?? "") > columns;
    if (columns > 0 && !isHeader) lines[i] = fitted(line, columns);
  }
  state.src = lines.join("\n");
}

/** Returns the number of columns if this is a table's second line, and otherwise 0. */
function columnsOf(line: string): number {
  return line.includes("|") && /^[-|:> \t]*$/.test(line) ? line.split("|").filter((cell) => cell.includes("-")).length : 0;
}

/** If a row has too many cells, hides the pipes in its code and formulas, and then those after the start of the last column. */
function fitted(row: string, columns: number): string {
  const start = /^[> \t]*\|?/.exec(row)![0].length;
  const cells = row.slice(start).trimEnd().replace(/\|$/, "");
  if (hidePipes(cells, columns - 1) === cells) return row;
  const withWholeSpans = cells.replace(codeOrFormula, (span) => hidePipes(span, 0));
  return row.slice(0, start) + hidePipes(withWholeSpans, columns - 1) + row.slice(start + cells.length);
}

/** Hides the unescaped pipes, except the first `keep`. */
function hidePipes(text: string, keep: number): string {
  let seen = 0;
  return text.replace(/\\?\|/g, (pipe) => (pipe === "|" && ++seen > keep ? hiddenPipe : pipe));
}

function restorePipes({ tokens }: StateCore): void {
  for (const token of tokens) token.content = token.content.split(hiddenPipe).join("|");
}

function breakCells({ tokens }: StateCore): void {
  for (const [i, { type }] of tokens.entries()) {
    if (type !== "th_open" && type !== "td_open") continue;
    for (const child of tokens[i + 1]!.children ?? []) {
      if (child.type === "text") child.content = child.content.replace(/<br ?\/?>/gi, "\n");
    }
  }
}
