import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

/** Timers can stand still while a device sleeps, so the clock is read at least this often. */
const checkEvery = 60_000;

/** Silences ends the user's silences on time. The server sends no push for that. */
export class Silences {
  readonly #core: Core;
  readonly #timers = new Map<Conv, ReturnType<typeof setTimeout>>();

  constructor(core: Core) {
    this.#core = core;
  }

  /** Ends a conversation's silence if it is over, or else waits for that. */
  check(v: Conv): void {
    const { r } = v;
    clearTimeout(this.#timers.get(v));
    this.#timers.delete(v);
    if (!r.silence || this.#core.stopped || this.#core.conversations.get(r.id) !== v) return;
    const left = r.silence.until / 1000 - this.#core.clock.now();
    if (left > 0) {
      const timer = setTimeout(() => this.check(v), Math.min(left, checkEvery));
      this.#timers.set(v, timer);
      return;
    }
    r.may = r.silence.mayAfter;
    r.silence = undefined;
    this.#core.put(v);
  }

  close(): void {
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }
}
