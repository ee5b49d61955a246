import { useLayoutEffect, useRef, type KeyboardEvent } from "react";
import { more } from "./emoji.ts";
import { mirror, t } from "./i18n.ts";

const columns = 9; // the style sheet has the same

/** EmojiGrid chooses one of many, in a menu. Arrow keys move in it. */
export function EmojiGrid({ choose, mine }: { choose: (emoji: string) => void; mine?: string | undefined }) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => box.current!.querySelector<HTMLElement>("[tabindex='0']")?.focus({ preventScroll: true }), []);

  function keys(e: KeyboardEvent) {
    const steps: Record<string, number> = { ArrowRight: mirror(1), ArrowLeft: mirror(-1), ArrowDown: columns, ArrowUp: -columns };
    const step = steps[e.key];
    if (!step) return;
    e.preventDefault();
    e.stopPropagation();
    const all = [...box.current!.children] as HTMLElement[];
    all[all.indexOf(document.activeElement as HTMLElement) + step]?.focus();
  }

  const first = mine && more.includes(mine) ? mine : more[0];
  return (
    <div className="emoji-grid" ref={box} role="group" aria-label={t("Emoji")} onKeyDown={keys}>
      {more.map((e) => <button type="button" key={e} role="menuitemradio" tabIndex={e === first ? 0 : -1} aria-checked={e === mine} onClick={() => choose(e)}>{e}</button>)}
    </div>
  );
}
