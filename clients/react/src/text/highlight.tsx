import { createContext, type ReactNode } from "react";

/** Matches holds the pieces of text that matched in the search result that was opened last. */
export const Matches = createContext<readonly string[]>([]);

/** highlighted marks each occurrence of the matches in a text. */
export function highlighted(text: string, matches: readonly string[]): ReactNode {
  return highlighter(text, matches)(text);
}

/** Marks the next piece of a text. */
export type Highlighter = (piece: string) => ReactNode;

/** Finds the matches in a text whose pieces are rendered one after another, so that a match can span several of them. */
export function highlighter(text: string, matches: readonly string[]): Highlighter {
  if (matches.length === 0) return (piece) => piece;
  const pattern = new RegExp(`(${matches.map((m) => m.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|")})`);
  const parts = text.split(pattern); // those at odd indexes match; each loses its start as it is rendered
  let i = 0;
  return (piece) => {
    const nodes: ReactNode[] = [];
    for (let left = piece.length; left > 0 && i < parts.length;) {
      const taken = parts[i]!.slice(0, left);
      if (taken) nodes.push(i % 2 === 1 ? <mark key={i}>{taken}</mark> : taken);
      left -= taken.length;
      parts[i] = parts[i]!.slice(taken.length);
      if (parts[i] === "") i++;
    }
    return nodes;
  };
}
