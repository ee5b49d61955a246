import { fromHex } from "../wire/bytes.js";
import * as wire from "../wire/schema.js";
import { now } from "./clock.js";
import type { Core } from "./core.js";

/** How often the indicator is repeated. */
const repeatEvery = 4_000;
/** The server drops a start within 2 seconds of the last one. */
const restartWait = 2_200;
/** How long a stop waits for a message, which ends the indicator by itself. */
const stopWait = 500;

interface Indicator {
  /** When the last start was sent. */
  at: number;
  /** Whether the others see it, and whether they should. */
  shown?: boolean;
  active?: boolean;
  timer?: ReturnType<typeof setTimeout>;
}

/** Sends the user's typing indicators. */
export class Typing {
  readonly #core: Core;
  readonly #indicators = new Map<string, Indicator>();

  constructor(core: Core) {
    this.#core = core;
  }

  set(id: string, active: boolean): void {
    const s = this.#core.session;
    const v = this.#core.conversations.get(id);
    const x = this.#indicators.get(id) ?? { at: -Infinity };
    if (!s || !(active || x.active) || (v?.room && v.r.role === wire.ROLE_MEMBER)) return;
    this.#indicators.set(id, x);
    x.active = active;
    clearTimeout(x.timer);
    const send = () => {
      if (x.shown === active && (!active || now() < x.at + repeatEvery)) return;
      x.shown = active;
      if (active) x.at = now();
      this.#core.session?.tell({ typing: { conversation: fromHex(id), active } });
    };
    const wait = active ? x.at + restartWait - now() : stopWait;
    if (wait > 0) x.timer = setTimeout(send, wait);
    else send();
  }

  /** The server has accepted a message, which has ended the indicator. The user may be typing the next one. */
  ended(id: string): void {
    const x = this.#indicators.get(id);
    if (!x) return;
    x.shown = false;
    if (x.active && now() < x.at + repeatEvery) this.set(id, true);
  }

  clear(): void {
    for (const x of this.#indicators.values()) clearTimeout(x.timer);
    this.#indicators.clear();
  }
}
