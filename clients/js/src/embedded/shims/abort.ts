// AbortController. React Native has an early version, which is completed and not replaced, because its fetch takes those signals.

class Signal {
  aborted = false;
  readonly listeners = new Set<(event: { type: string }) => void>();

  addEventListener(_type: "abort", listener: () => void): void {
    this.listeners.add(listener);
  }

  removeEventListener(_type: "abort", listener: () => void): void {
    this.listeners.delete(listener);
  }
}

class Controller {
  readonly signal = new Signal();

  abort(): void {
    const { signal } = this;
    if (signal.aborted) return;
    signal.aborted = true;
    signal.listeners.forEach((listener) => {
      try {
        listener({ type: "abort" });
      } catch (e) {
        console.error(e);
      }
    });
    signal.listeners.clear();
  }
}

const errorOf = (name: string, message: string): Error => Object.assign(new Error(message), { name });

function throwIfAborted(this: AbortSignal): void {
  if (this.aborted) throw this.reason;
}

function timeout(ms: number): AbortSignal {
  const controller = new AbortController();
  setTimeout(() => controller.abort(errorOf("TimeoutError", "the operation timed out")), ms);
  return controller.signal;
}

function any(signals: readonly AbortSignal[]): AbortSignal {
  const controller = new AbortController();
  const check = () => {
    const first = signals.find((signal) => signal.aborted);
    if (!first) return;
    for (const signal of signals) signal.removeEventListener("abort", check);
    controller.abort(first.reason);
  };
  for (const signal of signals) signal.addEventListener("abort", check);
  check();
  return controller.signal;
}

/** `supply` defines the properties that an object lacks. */
export function installAbort(supply: (target: object, properties: Record<string, unknown>) => void): void {
  supply(globalThis, { AbortController: Controller, AbortSignal: Signal });
  const probe = new AbortController();
  probe.abort("probe");
  if (probe.signal.reason !== "probe") {
    const { abort } = AbortController.prototype;
    AbortController.prototype.abort = function (reason: unknown = errorOf("AbortError", "the operation was cancelled")) {
      if (!this.signal.aborted) Object.defineProperty(this.signal, "reason", { value: reason });
      abort.call(this);
    };
  }
  supply(AbortSignal.prototype, { throwIfAborted });
  supply(AbortSignal, { timeout, any });
}
