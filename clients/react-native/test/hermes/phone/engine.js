// The globals that other modules need while they load.
/* global HermesInternal */
import { installShims, supply } from "../../../../js/src/embedded/shims.ts";
import { addJob, addTimer, removeTimer, send } from "./loop.js";
import { phone } from "./state.js";

const log = (...values) => send("log", values.map((value) => value?.stack ?? String(value)).join(" "));

Object.assign(globalThis, {
  global: globalThis,
  window: globalThis,
  self: globalThis,
  __DEV__: false,
  console: { log, info: log, error: log, warn: (text) => void phone.warnings.push(text), assert() {} },
  performance: { now: Date.now },
  setTimeout: (callback, delay) => addTimer(callback, delay),
  setInterval: (callback, delay) => addTimer(callback, delay, { repeat: true }),
  clearTimeout: removeTimer,
  clearInterval: removeTimer,
  setImmediate: addJob, // promises run through it
  queueMicrotask: addJob,
});

// These stand in for what a current Hermes and Expo provide, such as TextEncoder and structuredClone.
installShims();
supply(Array.prototype, {
  toReversed() {
    return [...this].reverse();
  },
});
supply(Promise, {
  allSettled: (all) =>
    Promise.all(
      [...all].map((each) =>
        Promise.resolve(each).then(
          (value) => ({ status: "fulfilled", value }),
          (reason) => ({ status: "rejected", reason }),
        ),
      ),
    ),
});
Symbol.asyncIterator ??= Symbol.for("Symbol.asyncIterator");

HermesInternal.enablePromiseRejectionTracker({ allRejections: true, onUnhandled: (_, error) => log("unhandled rejection:", error) });
