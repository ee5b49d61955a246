// The changes that the writing aids make to a text.

/** Replaces the range from `from` to `to`. Without `select`, the caret follows the new text. */
export interface Edit {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  readonly select?: readonly [number, number];
}

const inCode = (before: string): boolean => /```|`[^\n]*$/.test(before.replace(/```[^]*?```|(```)|`[^`\n]+`/g, "$1"));
const wordCharacter = /[\p{L}\p{N}\p{M}]/u;

/** Adds or removes a style. Markers count only around whole words and within a line, so it extends the range, and marks each line. */
export function toggleStyle(text: string, start: number, end: number, marker: string): Edit {
  let [from, to] = [start, end];
  const is = (pattern: RegExp, at: number) => pattern.test(text[at] ?? "");
  // At the end of a style, the same keys leave it.
  if (from === to && text[to] === marker && text[to - 1] !== marker && is(/\S/, to - 1)) return { from, to: to + 1, text: marker };
  while (from < to && is(/\s/, from)) from++;
  while (from < to && is(/\s/, to - 1)) to--;
  while (is(wordCharacter, from - 1)) from--;
  while (is(wordCharacter, to)) to++;
  while (is(/[*_~`]/, from - 1) && text[from - 1] === text[to]) [from, to] = [from - 1, to + 1];

  const selected = text.slice(from, to);
  const toggled = (content: string) => {
    let depth = 0;
    for (; /[*_~`]/.test(content[depth] ?? "") && content[depth] === content.at(-1 - depth) && 2 * depth + 1 < content.length; depth++) {
      if (content[depth] === marker)
        return content.slice(0, depth) + content.slice(depth + 1, -depth - 1) + content.slice(content.length - depth);
    }
    return marker + content + marker;
  };
  const result = selected
    ? selected.replace(/^( *(?:[-*>] |\d{1,2}\. )?(?:\[[ xX]\] )?)(.*\S)/gm, (_, sign: string, content: string) => sign + toggled(content))
    : toggled("");
  const caret = Math.max(from, start + (result.length - selected.length) / 2);
  return { from, to, text: result, select: start === end ? [caret, caret] : [from, from + result.length] };
}

/** Returns what a line break does in a list or a quote: it starts the next item, or removes an empty one. */
export function continueList(text: string, caret: number): Edit | undefined {
  const before = text.slice(0, caret);
  const line = before.slice(before.lastIndexOf("\n") + 1);
  const [sign, bullet, number, box] = /^(?:([-*>])|([1-9]\d?)\.) (\[[ xX]\] )?/.exec(line) ?? [];
  if (!sign || inCode(before)) return undefined;
  if (line === sign && (text[caret] ?? "\n") === "\n") return { from: caret - sign.length, to: caret, text: "" };
  return { from: caret, to: caret, text: `\n${bullet ?? `${Number(number) + 1}.`} ${box ? "[ ] " : ""}` };
}

/** Returns the name of an emoji that is being typed before the caret, with its colons, or "". A face such as `:D` is none. */
export function emojiNameAt(text: string, caret: number): string {
  const before = text.slice(0, caret);
  const name = /(?:^|[\s(\p{Extended_Pictographic}])(:(?:[+-]1|\p{L}[\p{L}\d_-]{1,30}):?)$/u.exec(before.slice(-40))?.[1];
  return name && !wordCharacter.test(text[caret] ?? "") && !inCode(before) ? name : "";
}

/** Makes an edit as if the user had typed it, so that they can undo it. Only `execCommand` keeps the browser's history. */
export function applyEdit(field: HTMLTextAreaElement, { from, to, text, select }: Edit): void {
  field.focus();
  field.setSelectionRange(from, to);
  if (!document.execCommand(text ? "insertText" : "delete", false, text)) {
    field.setRangeText(text, from, to, "end");
    field.dispatchEvent(new Event("input", { bubbles: true }));
  }
  if (select) field.setSelectionRange(...select);
}
