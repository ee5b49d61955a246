/**
 * Returns the start of a long text, so that it costs nothing to scroll by, or undefined for a short one. Markdown gets more
 * room, because an ordinary answer is long. The start ends between two words if it can, and never inside a character.
 */
export function folded(text: string, markdown = false): string | undefined {
  const long = markdown ? 8000 : 1600;
  if (text.length <= long + 400) return undefined;
  const head = text.slice(0, long);
  const space = head.lastIndexOf(" ");
  return (space > long - 200 ? head.slice(0, space) : head).replace(/[\ud800-\udbff]$/, "");
}
