// How this device is named in the list of the user's devices.

export function deviceName(): string {
  const agent = navigator.userAgent;
  if (/Edg\//.test(agent)) return "Edge";
  if (/OPR\//.test(agent)) return "Opera";
  if (/Firefox\//.test(agent)) return "Firefox";
  if (/Chrome\/|CriOS\//.test(agent)) return "Chrome";
  if (/Safari\//.test(agent)) return "Safari";
  return "Browser";
}

export function platform(): string {
  const agent = navigator.userAgent;
  if (/Android/.test(agent)) return "Android";
  if (/iPhone|iPod/.test(agent)) return "iPhone";
  if (/iPad/.test(agent)) return "iPad";
  if (/Mac OS X/.test(agent)) return "macOS";
  if (/Windows/.test(agent)) return "Windows";
  if (/CrOS/.test(agent)) return "ChromeOS";
  if (/Linux/.test(agent)) return "Linux";
  return "";
}

/** touch says that there is no keyboard of keys: Enter makes a new line there. */
export const touch = (): boolean => matchMedia("(hover: none) and (pointer: coarse)").matches;

/** composing says that a key is the input method's, as the Enter that ends a word in Japanese.
 * Safari only tells it by the code. */
export const composing = (e: { keyCode: number; isComposing?: boolean; nativeEvent?: { isComposing: boolean } }): boolean => (e.nativeEvent ?? e).isComposing || e.keyCode === 229;

/** still says that the user wants no motion. */
export const still = (): boolean => matchMedia("(prefers-reduced-motion: reduce)").matches;

/** widthOf is the width of the chat that contains an element, or else of the window. */
const widthOf = (inside?: Element | null): number => inside?.closest(".app")?.clientWidth ?? innerWidth;

/** covered says that the details, when they are open, lie on top of the conversation. */
export const covered = (inside?: Element | null): boolean => widthOf(inside) < 1100 || !!inside?.closest(".panes.single");

/** phone says that there is room for one pane. */
export const phone = (inside?: Element | null): boolean => widthOf(inside) < 760;

/** Reports whether a modal dialog covers an element. The emoji picker is too small for that. */
export const underDialog = (e: Element | null): boolean =>
  !!e && !!(e.closest("dialog") ?? (e.getRootNode() as ParentNode)).querySelector("dialog:modal:not(.emoji-picker)");
