import { createContext, useLayoutEffect, useRef, useState, type KeyboardEvent, type ReactNode } from "react";
import { language, mirror } from "../base/i18n.ts";
import { Icon, type IconName } from "./Icon.tsx";

interface Props {
  label: string;
  icon?: IconName;
  children: (close: () => void) => ReactNode;
}

/** Menu is a button that opens a list of actions. */
export function Menu({ label, icon = "dots", children }: Props) {
  const [open, setOpen] = useState(false);
  const holder = useRef<HTMLDivElement>(null);
  const button = useRef<HTMLButtonElement>(null);
  const close = () => { setOpen(false); button.current?.focus(); };
  return (
    <div className="menu-holder" ref={holder}>
      <button ref={button} type="button" className="icon-button" aria-label={label} aria-haspopup="menu" aria-expanded={open} onClick={() => setOpen(!open)}><Icon name={icon} /></button>
      {open && <Actions label={label} close={close} lose={() => setOpen(false)} inside={() => holder.current}>{children(close)}</Actions>}
    </div>
  );
}

/** Place is where something was pressed, in the window. */
export interface Place {
  readonly x: number;
  readonly y: number;
}

interface FloatingProps {
  label: string;
  at: Place;
  close: () => void;
  children: ReactNode;
}

const edge = 8; // pixels that stay free around it

/** FloatingMenu is a list of actions where the user pressed, as far as there is room. The
 * focus goes back to where it was. */
export function FloatingMenu({ label, at, close, children }: FloatingProps) {
  const box = useRef<HTMLDivElement>(null);
  useLayoutEffect(() => {
    const b = box.current!;
    const menu = b.firstElementChild as HTMLElement;
    const place = () => {
      b.style.left = b.style.top = "0";
      const origin = b.getBoundingClientRect(); // not the window's corner if the app has transformed an ancestor
      const left = language().dir === "rtl" ? at.x - menu.offsetWidth : at.x;
      b.style.left = `${Math.max(edge, Math.min(left, innerWidth - menu.offsetWidth - edge)) - origin.left}px`;
      b.style.top = `${Math.max(edge, Math.min(at.y, innerHeight - menu.offsetHeight - edge)) - origin.top}px`;
    };
    place();
    const watch = new ResizeObserver(place);
    watch.observe(menu);
    return () => watch.disconnect();
  }, [at]);
  const before = useRef(document.activeElement as HTMLElement | null);
  useLayoutEffect(() => {
    const b = box.current!;
    return () => { if (b.contains(document.activeElement)) before.current?.focus({ preventScroll: true }); };
  }, []);
  return <div className="floating" ref={box}><Actions label={label} close={close} lose={close} inside={() => box.current}>{children}</Actions></div>;
}

interface ActionsProps {
  label: string;
  close: () => void; // the user is done
  lose: () => void; // he went elsewhere
  inside: () => HTMLElement | null; // a press here is none elsewhere
  children: ReactNode;
}

/** Closes the enclosing menu. */
export const CloseMenu = createContext<(() => void) | undefined>(undefined);

/** Actions is an open list. Arrow keys move in it; Esc, Tab and a press elsewhere close it. */
function Actions({ label, close, lose, inside, children }: ActionsProps) {
  const box = useRef<HTMLDivElement>(null);
  const items = () => [...box.current!.querySelectorAll<HTMLElement>("[role^=menuitem]")];
  const leave = useRef(lose);
  leave.current = lose;

  useLayoutEffect(() => {
    box.current!.scrollIntoView({ block: "nearest" }); // all of it, where the panel scrolls
    items()[0]?.focus({ preventScroll: true });
    const outside = (e: PointerEvent) => { if (!inside()?.contains(e.target as Node)) leave.current(); };
    addEventListener("pointerdown", outside);
    return () => removeEventListener("pointerdown", outside);
  }, []);

  function keys(e: KeyboardEvent) {
    const all = items();
    const at = all.indexOf(document.activeElement as HTMLElement);
    const step = { ArrowDown: 1, ArrowUp: -1, ArrowRight: mirror(1), ArrowLeft: mirror(-1) }[e.key];
    if (e.key === "Escape") { e.preventDefault(); e.stopPropagation(); close(); }
    else if (e.key === "Tab") lose();
    else if (step) { e.preventDefault(); all[(at + step + all.length) % all.length]?.focus(); }
  }

  return <div className="menu" ref={box} role="menu" aria-label={label} onKeyDown={keys}><CloseMenu.Provider value={close}>{children}</CloseMenu.Provider></div>;
}

interface ItemProps {
  icon: IconName;
  danger?: boolean;
  act: () => void;
  children: ReactNode;
}

export function MenuItem({ icon, danger, act, children }: ItemProps) {
  return (
    <button type="button" tabIndex={-1} className={danger ? "danger" : ""} role="menuitem" onClick={act}>
      <Icon name={icon} /><span>{children}</span>
    </button>
  );
}
