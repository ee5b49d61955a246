// Finds the single markers that are part of code, a pattern or a face. internal/base/text/plain/literal.go has the same rules.
import { lengthAt, preceding } from "./characters.js";

/** Reports whether the marker at an index stands for itself, as in `COUNT(*)`, `"*"`, `-_-` and `2*3`. */
export const enclosed = (text: string, at: number): boolean =>
  at > 0 && lengthAt(/\(.\)|\[.]|{.}|<.>|>.<|(["'^/|;-]).\1|\d.\d/y, text, at - 1) > 0;

/** Reports whether the marker at an index cannot open a style, as in `f(_, _)` and `*.*`. */
export const opensNothing = (text: string, at: number): boolean => lengthAt(/.[)\]},;]|(.)[/.:*_~-]\1/y, text, at) > 0;

/** Reports whether the marker at an index continues an expression, as in `(a+b)*c` and `t.*`. */
export const inExpression = (text: string, at: number): boolean => /(?:[)\]}=^$%]|(?:^|[^.])\.|(?:^|[^*_~])\/)$/.test(preceding(text, at));

/** Reports whether the markers at two indexes are part of a file pattern, as in `*.tar.*`. */
export const isPattern = (text: string, from: number, to: number): boolean =>
  lengthAt(/\/|\.(?!\.)/y, text, from + 1) > 0 && "/.:,-".includes(text[to - 1]!);

/** Reports whether the backticks at both ends of a range are inside words. */
export const apostrophes = (text: string, start: number, end: number): boolean =>
  /[\p{Lu}\p{Ll}]$/u.test(preceding(text, start)) && lengthAt(/[\p{Lu}\p{Ll}]/uy, text, end) > 0;
