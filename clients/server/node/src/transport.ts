import { ParleyError } from "./error.js";
import { resultOf } from "./response.js";

export interface Options {
  /** The server's address, such as `https://chat.example.com`. */
  url: string;
  /** An API key, from `parley key create`. */
  key: string;
  /** How often an idempotent request is sent at most. The default is 6. */
  attempts?: number;
  /** Seconds for each attempt. The default is 30. */
  timeout?: number;
  /** Replaces the global `fetch`. */
  fetch?: typeof fetch;
}

export interface CallOptions {
  /** Ends the call, which then throws the signal's reason. */
  signal?: AbortSignal;
}

export interface KeyedOptions extends CallOptions {
  /** Makes a later call a repeat of this one. The default is a new key. */
  idempotencyKey?: string;
}

interface Call {
  id: string;
  method: string;
  path: string;
  repeat: "never" | "safe" | "keyed";
  query?: object;
  body?: object;
  /** The body for a signed URL, which gets no API key. */
  file?: Blob;
}

const longestWaitSeconds = 60;
const slowestBytesPerSecond = 16 << 10;

/** Escapes a part of a path. It refuses those that would lead to another route. */
export function segment(value: string | number): string {
  if (["", ".", ".."].includes(String(value ?? "")) || /\p{Surrogate}/u.test(String(value))) {
    throw new ParleyError("bad_request", `${JSON.stringify(value)} is not a valid ID`);
  }
  return encodeURIComponent(value);
}

function encode(body: unknown): string {
  try {
    return JSON.stringify(body);
  } catch (error) {
    throw new ParleyError("bad_request", `the request cannot be written as JSON: ${String(error)}`);
  }
}

/** Sends requests, and repeats those that are idempotent. */
export class Transport {
  /** The server's address. A ticket's `url` is relative to it. */
  readonly url: string;
  readonly #options: Options;

  constructor(options: Options) {
    if (!/^https?:\/\/./.test(options.url)) throw new ParleyError("bad_request", "url must start with http:// or https://");
    if (!/^\s*[!-~]+\s*$/.test(options.key ?? "")) throw new ParleyError("bad_request", "key must be an API key from `parley key create`");
    this.url = options.url.replace(/\/+$/, "");
    this.#options = { ...options, key: options.key.trim() };
  }

  protected async call<Result>(call: Call, { signal, idempotencyKey }: KeyedOptions = {}): Promise<Result> {
    const key = call.repeat === "keyed" ? idempotencyKey || crypto.randomUUID() : undefined;
    if (key && /[^ -~]/.test(key)) throw new ParleyError("bad_request", "an idempotency key must be printable ASCII");
    // The repeat of an import with `after` would be refused because of the first attempt's messages.
    const once = call.repeat === "never" || (call.id === "import-messages" && (call.body as { after?: number }).after !== undefined);
    const attempts = once ? 1 : (this.#options.attempts ?? 6);
    const headers = {
      ...(call.file ? {} : { Authorization: `Bearer ${this.#options.key}` }),
      ...(call.body && { "Content-Type": "application/json" }),
      ...(key && { "Idempotency-Key": key }),
    };
    const request = { method: call.method, headers, body: call.file ?? encode(call.body), signal };
    for (let attempt = 1; ; attempt++) {
      try {
        return resultOf(call.id, ...(await this.#send(call, request))) as Result;
      } catch (error) {
        if (!(error instanceof ParleyError)) throw error;
        error.idempotencyKey = key;
        if (!error.temporary || attempt >= attempts || error.retryAfter > longestWaitSeconds) throw error;
        await sleep(Math.max(error.retryAfter, Math.min(2 ** attempt / 8, 4) * (1 + Math.random())), signal);
      }
    }
  }

  async #send(call: Call, request: RequestInit): Promise<[Response, string]> {
    request.signal?.throwIfAborted();
    const { fetch: send = fetch, timeout = 30 } = this.#options;
    const attempt = new AbortController();
    const abort = () => attempt.abort(new Error("timed out"));
    const timer = setTimeout(abort, 1000 * (timeout + (call.file?.size ?? 0) / slowestBytesPerSecond));
    request.signal?.addEventListener("abort", abort);
    try {
      const response = await send(this.url + call.path + queryString(call.query), {
        ...request,
        redirect: "manual",
        signal: attempt.signal,
      });
      return [response, await response.text()];
    } catch (cause) {
      request.signal?.throwIfAborted();
      throw new ParleyError("network", `${call.id} got no response: ${cause}`, cause);
    } finally {
      clearTimeout(timer);
      request.signal?.removeEventListener("abort", abort);
    }
  }
}

function queryString(query: object = {}): string {
  const text = (value: unknown) => (value instanceof Date ? value.toISOString() : String(value));
  const pairs = Object.entries(query).flatMap(([name, values]) => [values ?? []].flat().map((value) => [name, text(value)]));
  return pairs.length > 0 ? `?${new URLSearchParams(pairs)}` : "";
}

/** Resolves after a time, or when the signal is aborted. */
function sleep(seconds: number, signal?: AbortSignal): Promise<void> {
  return new Promise((resolve) => {
    const timer = setTimeout(wake, signal?.aborted ? 0 : 1000 * seconds);
    signal?.addEventListener("abort", wake);
    function wake() {
      clearTimeout(timer);
      signal?.removeEventListener("abort", wake);
      resolve();
    }
  });
}
