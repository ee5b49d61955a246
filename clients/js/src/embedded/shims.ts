// The globals that the SDK needs and that Hermes, QuickJS or JavaScriptCore can lack.
import { installAbort } from "./shims/abort.js";
import { atob, btoa } from "./shims/base64.js";
import { structuredClone } from "./shims/clone.js";
import { TextDecoder, TextEncoder } from "./shims/text.js";

/** Defines the properties that an object lacks, as the engine would: writable, and not enumerable. */
export function supply(target: object, properties: Record<string, unknown>): void {
  for (const [name, value] of Object.entries(properties)) {
    if ((target as Record<string, unknown>)[name] === undefined)
      Object.defineProperty(target, name, { value, writable: true, configurable: true });
  }
}

function at(this: ArrayLike<unknown>, index: number): unknown {
  index = Math.trunc(index) || 0;
  return this[index < 0 ? this.length + index : index];
}

function queueMicrotask(task: () => void): void {
  Promise.resolve()
    .then(task)
    .catch((e: unknown) => console.error(e));
}

/**
 * Installs what is missing. Call it before any other module of the SDK is evaluated.
 * Timers, `console` and `performance.now` must exist.
 */
export function installShims(): void {
  supply(globalThis, { TextEncoder, TextDecoder, atob, btoa, structuredClone, queueMicrotask });
  supply(Array.prototype, { at });
  supply(Object.getPrototypeOf(Uint8Array.prototype) as object, { at });
  installAbort(supply);
}
