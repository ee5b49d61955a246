import { useId, useLayoutEffect, useRef, useState, type KeyboardEvent, type ReactNode } from "react";
import { composing, touch } from "../base/device.ts";
import { Icon } from "../ui/Icon.tsx";

interface Props {
  label: string;
  /** What is chosen, which replaces the label. */
  value: string | undefined;
  children: (close: () => void) => ReactNode;
}

/** FilterChip is a filter of a search, and opens a small menu. That can hold inputs, so its role is that of a dialog. */
export function FilterChip({ label, value, children }: Props) {
  const [open, setOpen] = useState(false);
  const holder = useRef<HTMLDivElement>(null);
  const menu = useRef<HTMLDivElement>(null);
  const id = useId();
  const stops = () => [...menu.current!.querySelectorAll<HTMLElement>("button, input")];
  const close = () => {
    setOpen(false);
    holder.current!.querySelector("button")!.focus();
  };

  useLayoutEffect(() => {
    if (!open) return;
    menu.current!.scrollIntoView({ block: "nearest" });
    menu.current!.querySelector<HTMLElement>(touch() ? "button" : "button, input")?.focus(); // an on-screen keyboard would cover the menu
    const outside = (e: Event) => {
      if (!e.composedPath().includes(holder.current!)) setOpen(false);
    };
    const events = ["pointerdown", "focusin"];
    for (const name of events) addEventListener(name, outside);
    return () => events.forEach((name) => removeEventListener(name, outside));
  }, [open]);

  function keys(e: KeyboardEvent) {
    if (!open || composing(e)) return;
    const on = e.target as HTMLInputElement;
    const step = on.type !== "date" && { ArrowDown: 1, ArrowUp: -1 }[e.key];
    if (!step && e.key !== "Escape") return;
    e.preventDefault();
    e.stopPropagation();
    if (step) stops()[Math.max(0, stops().indexOf(on) + step)]?.focus();
    else close();
  }

  return (
    <div className="filter-chip" ref={holder} onKeyDown={keys}>
      <button
        className={value ? "chosen" : undefined}
        aria-label={value && `${label}: ${value}`}
        aria-haspopup="dialog"
        aria-expanded={open}
        aria-controls={open ? id : undefined}
        onClick={() => setOpen(!open)}
      >
        <bdi className="one-line">{value ?? label}</bdi>
        <Icon name="down" />
      </button>
      {open && (
        <div className="menu" id={id} ref={menu} role="dialog" aria-label={label}>
          {children(close)}
        </div>
      )}
    </div>
  );
}
