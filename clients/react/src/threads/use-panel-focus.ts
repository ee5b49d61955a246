import { useEffect, useState, type RefObject } from "react";

/** Moves the focus into a thread's panel, unless its input has taken it. On closing, it goes back, or else to the messages. */
export function usePanelFocus(panel: RefObject<HTMLElement | null>, isPanel: boolean): void {
  const [opener] = useState(() => (isPanel ? (document.activeElement as HTMLElement | null) : null));
  useEffect(() => {
    if (!isPanel) return;
    const element = panel.current!;
    const panes = element.parentElement!;
    if (!element.contains(document.activeElement)) element.querySelector("button")?.focus();
    return () => {
      // The conversation cannot take the focus until it is visible again.
      requestAnimationFrame(() => {
        if (document.activeElement !== document.body) return;
        const target = panes.contains(opener) ? opener : panes.querySelector<HTMLElement>(".messages");
        target?.focus({ preventScroll: true });
      });
    };
  }, []);
}
