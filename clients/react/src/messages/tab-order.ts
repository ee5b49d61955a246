// The messages are one tab stop. Arrow keys move between the rows, and Tab visits only the controls of the focused row.
// The controls keep their tabindex, because slots and the Markdown renderer add their own.
import type { KeyboardEvent } from "react";

function controlsIn(row: Element): HTMLElement[] {
  const all = [...row.querySelectorAll<HTMLElement>("a[href], button, input, select, textarea, summary, [controls], [tabindex]")];
  return all.filter((e) => e.tabIndex >= 0 && !e.matches(":disabled") && e.getClientRects().length > 0);
}

/** Returns the rows that the arrow keys visit: messages, and notices that have a control. */
export function focusableRows(list: HTMLElement): HTMLElement[] {
  return ([...list.children] as HTMLElement[]).filter((row) => row.dataset.key || controlsIn(row).length > 0);
}

/**
 * Handles Tab in `box`, which scrolls `list` and is followed by `exit`. To skip the other rows, it focuses
 * `box` or `exit`, and the browser then moves on from there.
 */
export function skipOtherRows(e: KeyboardEvent, box: HTMLElement, list: HTMLElement, exit: HTMLElement): void {
  const target = e.target as HTMLElement;
  if (target === box && !e.shiftKey) {
    // The Empty slot can have controls, which come before the list.
    if (list.children.length > 0 || controlsIn(box).length === 0) exit.focus({ preventScroll: true });
    return;
  }
  const row = ([...list.children] as HTMLElement[]).find((r) => r.contains(target));
  if (!row) {
    if (!e.shiftKey && target === controlsIn(box).at(-1)) exit.focus({ preventScroll: true });
    return;
  }
  const controls = controlsIn(row);
  if (!e.shiftKey) {
    if (target === (controls.at(-1) ?? row)) exit.focus({ preventScroll: true });
  } else if (target === row) {
    box.focus({ preventScroll: true });
  } else if (target === controls[0]) {
    e.preventDefault();
    row.tabIndex = -1;
    row.focus({ preventScroll: true });
  }
}
