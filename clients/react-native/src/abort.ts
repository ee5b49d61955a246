/** Adds `reason` and `throwIfAborted`, which the core uses, to React Native's `AbortSignal`. */
export function completeAbortSignal(): void {
  if (typeof AbortSignal.prototype.throwIfAborted === "function") return;
  const { abort } = AbortController.prototype;
  AbortController.prototype.abort = function (this: AbortController, reason: unknown = abortError()) {
    if (!this.signal.aborted) Object.defineProperty(this.signal, "reason", { value: reason, configurable: true });
    abort.call(this, reason);
  };
  AbortSignal.prototype.throwIfAborted = function (this: AbortSignal) {
    if (this.aborted) throw this.reason ?? abortError();
  };
}

const abortError = () => Object.assign(new Error("The operation was aborted."), { name: "AbortError" });
