// The event loop. This module installs the globals, so it is evaluated before the rest of the SDK.
import { ask, log } from "./abi.js";
import { installShims, supply } from "./shims.js";
import { now, runTimers, scheduleWake, timerGlobals, wakeSoon } from "./timers.js";

// An engine's own timers would run outside the pump.
Object.assign(globalThis, timerGlobals, { performance: { now }, reportError: log });
supply(globalThis, { console: {} });
console.error = log;
installShims();

/** How many inputs one pump handles, so that timers and results are not starved. */
const inputsMax = 256;

interface Input {
  readonly type: string;
}

/**
 * Returns `__parley.pump`. Microtasks run only between pumps, so one pump handles either timers or inputs of one type.
 * Then a burst of sends or of socket messages shares a commit, and a message is processed before the close that follows it.
 */
export function pumpOf(handlers: Readonly<Record<string, (input: never) => void>>): () => void {
  let held: Input | undefined;
  let timersRan = false;

  /** Returns whether there may be more input. */
  function drain(): boolean {
    let type: string | undefined;
    for (let n = 0; n < inputsMax; n++) {
      const input = held ?? ask<Input | undefined>({ op: "next" });
      if (!input) return false;
      type ??= input.type;
      held = input.type === type ? undefined : input;
      if (held) break;
      try {
        handlers[input.type]!(input as never);
      } catch (e) {
        log(e);
      }
    }
    return true;
  }

  return () => {
    try {
      timersRan = !timersRan && runTimers(now());
      scheduleWake(timersRan || drain());
    } catch (e) {
      log(e);
      wakeSoon();
    }
  };
}
