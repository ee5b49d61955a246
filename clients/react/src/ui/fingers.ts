import type { MouseEvent, PointerEvent } from "react";
import { mirror } from "../base/i18n.ts";
import type { Place } from "./Menu.tsx";

const long = 450; // milliseconds that a finger rests
const near = 10; // pixels that it may move meanwhile
const far = 56; // pixels that it moves to the side to have swiped

/** Fingers tell of one that rests, and of one that swipes in reading direction. Not every phone has
 * an event for that. What is swiped follows the finger. */
export class Fingers {
  private timer = 0;
  private done = false; // what follows, when the finger goes, is no click
  private from: Place = { x: 0, y: 0 };
  private on: Element | null = null;
  private pulled: HTMLElement | null = null;

  constructor(private readonly pressed: (on: Element, at: Place) => void, private readonly swiped?: (on: Element) => void) {}

  private readonly end = (e?: PointerEvent): void => {
    clearTimeout(this.timer);
    if (this.pulled) {
      this.pulled.style.transform = "";
      if (e?.type === "pointerup" && mirror(e.clientX - this.from.x) >= far) this.swiped?.(this.pulled);
    }
    this.on = this.pulled = null;
  };

  readonly handlers = {
    onPointerDown: (e: PointerEvent): void => {
      this.end();
      this.done = false;
      const on = e.target as Element;
      if (e.pointerType !== "touch" || on.closest("a, audio")) return;
      this.on = on;
      this.from = { x: e.clientX, y: e.clientY };
      this.timer = window.setTimeout(() => { this.done = true; this.on = null; this.pressed(on, this.from); }, long);
    },
    onPointerMove: (e: PointerEvent): void => {
      const [x, y] = [mirror(e.clientX - this.from.x), e.clientY - this.from.y];
      if (!this.on || (Math.hypot(x, y) <= near && !this.pulled)) return;
      clearTimeout(this.timer);
      if (!this.pulled && this.swiped && x > Math.abs(y)) this.pulled = this.on.closest(".message");
      if (!this.pulled) return void (this.on = null);
      this.done = true;
      this.pulled.style.transform = `translateX(${mirror(Math.max(0, Math.min(x, far + 12)))}px)`;
    },
    onPointerUp: this.end,
    onPointerCancel: this.end,
    onClickCapture: (e: MouseEvent): void => {
      if (this.done) { e.preventDefault(); e.stopPropagation(); }
      this.done = false;
    },
  };
}
