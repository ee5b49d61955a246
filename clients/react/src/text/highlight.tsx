import { createContext, type ReactNode } from "react";

/** Matches holds the pieces of text that matched in the search result that was opened last. */
export const Matches = createContext<readonly string[]>([]);

/** highlighted marks each occurrence of the matches in a text. */
export function highlighted(text: string, matches: readonly string[]): ReactNode {
  if (matches.length === 0) return text;
  const pattern = new RegExp(`(${matches.map((m) => m.replace(/[\\^$.*+?()[\]{}|]/g, "\\$&")).join("|")})`);
  return text.split(pattern).map((part, i) => (i % 2 === 1 ? <mark key={i}>{part}</mark> : part));
}
