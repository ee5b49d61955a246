// Departures from CommonMark within a paragraph: addresses and formulas keep their markers, and styles need no spaces in CJK text.
import type { MarkdownIt, StateInline } from "markdown-it/browser";
import { lengthAt, unspaced } from "./characters.js";
import { enclosed, opensNothing } from "./literal.js";

/** An address from its `://` or its top-level domain. It ends before a bracket, and before a marker that can close a style around it. */
export const address = /(?::\/\/|\.[a-z]{2,12}[/?#])(?:[-._?#%+:@&,()]*[/=\p{L}\p{N}\p{M}];?|[*~][/a-zA-Z\d])*/uy;

/** LaTeX. Each form gives up at its next opening sign, which keeps the time linear. */
export const formula = new RegExp(
  [
    /\\\((?:[^\\`]|\\[^()])*\\\)/.source,
    /\\\[(?:[^\\`]|\\[^[\]])*\\\]/.source,
    /\$\$[\na-zA-Z\\][^$`]*\$\$/.source,
    /\$[a-zA-Z\\][^$`\n]*(?:[^$`\n *]|\^\*)\$\B/.source,
  ].join("|"),
  "y",
);
/** Escaped brackets without a sign of mathematics, as in `\[1\]`. */
const escapedBrackets = /^\\\[[^\\^_=*+\n]*\\\]$/;

/** Characters at which no rule starts. */
const ordinary = /[^\n!$&*.:<[\\\]_`~]+/y;
const widePunctuation = /[\u3001-\u303f\uff01-\uff9f]/;

/** Reports whether the single marker at an index neither opens nor closes a style. */
export const isLiteral = (text: string, at: number): boolean =>
  enclosed(text, at) || (/[\p{White_Space}(]/u.test(text[at - 1] ?? " ") && opensNothing(text, at));

/** A markdown-it plugin with these rules. */
export function inlineRules(parser: MarkdownIt): void {
  parser.inline.ruler.at("text", textOrAddress);
  parser.inline.ruler.before("escape", "formula", keepFormula);
  parser.inline.State = class extends parser.inline.State {
    /** Beside a CJK character, only a space keeps `*` and `~~` from opening or closing a style. */
    override scanDelims(start: number, canSplitWord: boolean) {
      const run = super.scanDelims(start, canSplitWord);
      const before = this.src[start - 1] ?? " ";
      const after = this.src[start + run.length] ?? " ";
      if (run.length === 1 && isLiteral(this.src, start)) return { length: 1, can_open: false, can_close: false };
      if (!canSplitWord || !(unspaced.test(before + after) || widePunctuation.test(before + after))) return run;
      return { length: run.length, can_open: /\P{White_Space}/u.test(after), can_close: /\P{White_Space}/u.test(before) };
    }
  };
}

/** Consumes and returns what a sticky pattern matches, or returns "". */
function take(state: StateInline, pattern: RegExp): string {
  const start = state.pos;
  state.pos = Math.min(start + Math.max(lengthAt(pattern, state.src, start), 0), state.posMax);
  return state.src.slice(start, state.pos);
}

/** Replaces the library's rule for text, which does not stop at the dot of a host. */
function textOrAddress(state: StateInline, silent: boolean): boolean {
  const text = take(state, ordinary) || state.md.utils.unescapeAll(take(state, address));
  if (!silent) state.pending += text;
  return text !== "";
}

function keepFormula(state: StateInline, silent: boolean): boolean {
  const text = take(state, formula);
  if (text === "" || escapedBrackets.test(text)) {
    state.pos -= text.length;
    return false;
  }
  if (!silent) state.push("text_special", "", 0).content = text.replace(/\n[ \t]+/g, "\n");
  return true;
}
