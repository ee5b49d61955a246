// The globals of an Expo app. Notably absent: crypto, document, WebAssembly, and most of Intl.
import "./engine.js";
import { AbortController, AbortSignal } from "abort-controller/dist/abort-controller.js";
import { URL } from "whatwg-url-minimum";
import { listen, newId, send, unlisten } from "./loop.js";
import { phone } from "./state.js";

class WebSocket {
  readyState = 0;
  #id = newId();
  /** After a change of network, nothing arrives at either end. */
  #network = phone.network.type;

  constructor(url, protocols) {
    phone.sockets++;
    queueMicrotask(() => phone.onSocket?.(this));
    listen(this.#id, (event) => {
      if (this.#network !== phone.network.type) return;
      if (event.type === "open") Object.assign(this, { readyState: 1, protocol: event.protocol });
      if (event.type === "close") {
        this.readyState = 3;
        unlisten(this.#id);
      }
      this[`on${event.type}`]?.(event.data instanceof Uint8Array ? { data: event.data.buffer } : event);
    });
    if (phone.network.isConnected) send("socketOpen", this.#id, url, protocols);
    else setTimeout(() => this.onclose?.({ code: 1006, reason: "Network is unreachable" }));
  }

  send(data) {
    if (this.readyState === 0) throw new Error("INVALID_STATE_ERR");
    if (this.#network === phone.network.type) send("socketSend", this.#id, data);
  }

  close(code = 1000, reason = "") {
    if (this.readyState >= 2) return;
    const ignored = this.readyState === 0 && phone.os === "android"; // its module knows a socket only once that is open
    this.readyState = 2;
    if (!ignored) send("socketClose", this.#id, code, reason);
  }
}

// React Native's signals have no `reason` and no `throwIfAborted`. Expo adds `timeout` and `any`.
AbortSignal.timeout = (delay) => {
  const controller = new AbortController();
  setTimeout(() => controller.abort(Object.assign(new Error("The signal timed out."), { name: "TimeoutError" })), delay);
  return controller.signal;
};
AbortSignal.any = (signals) => {
  const controller = new AbortController();
  for (const signal of signals) {
    if (signal.aborted) controller.abort(signal.reason);
    else signal.addEventListener("abort", () => controller.abort(signal.reason));
  }
  return controller.signal;
};

const Intl = {
  getCanonicalLocales: (locale) => (locale ? [locale] : []),
  DateTimeFormat: class {
    format = (time) => new Date(time).toISOString();
    resolvedOptions = () => ({ hourCycle: "h23" });
  },
  NumberFormat: class {
    format = String;
  },
};

Object.assign(globalThis, { AbortController, AbortSignal, Intl, URL, WebSocket, navigator: { product: "ReactNative" } });
