/**
 * Returns the start of a long text, so that it costs nothing to scroll by, or undefined for a short one. Markdown gets more
 * room, because an ordinary answer is long. The start ends between two words if it can, and never inside a character.
 * A `brief` start, for a room, has at most 4 lines and 200 characters.
 */
export function folded(text: string, markdown = false, brief = false): string | undefined {
  if (brief) {
    const start = /^[^]{0,200}/u.exec(text)![0].split("\n", 4).join("\n");
    return start === text ? undefined : start;
  }
  const long = markdown ? 8000 : 1600;
  if (text.length <= long + 400) return undefined;
  const head = text.slice(0, long);
  const space = head.lastIndexOf(" ");
  return (space > long - 200 ? head.slice(0, space) : head).replace(/[\ud800-\udbff]$/, "");
}
