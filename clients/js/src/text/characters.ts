// Classes of characters that several rules share.

/** The letters of Thai, Lao, Japanese, Chinese and Korean, which touch a name or an address without a space. */
export const unspaced = /[\u0e00-\u0eff\u3040-\u9fff\uac00-\ud7af]/;

/** Returns the few characters before an index. It replaces lookbehind, which iOS cannot compile before 16.4. */
export const preceding = (text: string, index: number): string => text.slice(Math.max(index - 10, 0), index);

/** Removes bidirectional embeddings, overrides and isolates, with which a text can be made to read as another. */
export const withoutBidiControls = (text: string): string => text.replace(/[\u202a-\u202e\u2066-\u2069]/g, "");

/** Reports whether a name or a title has no visible character. */
export const isBlank = (text: string): boolean => !/[^\s\p{Cc}\p{Cf}\p{M}\u115f\u1160\u2800\u3164\uffa0]/u.test(text);

/** Returns the length of what a sticky pattern matches at an index, or -1. */
export function lengthAt(pattern: RegExp, text: string, index: number): number {
  pattern.lastIndex = index;
  return pattern.test(text) ? pattern.lastIndex - index : -1;
}
