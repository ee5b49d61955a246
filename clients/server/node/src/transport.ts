import { ParleyError } from "./error.js";
import { queryString, type QueryParameters } from "./query.js";
import { resultOf } from "./response.js";
import { fieldsOf, jsonOf, numberOf, textOf, warn, wrong } from "./values.js";

export interface Options {
  /** The server's address, such as `https://chat.example.com`. */
  url: string;
  /** An API key, from `parley key create`. */
  key: string;
  /** How often an idempotent request is sent at most. The default is 6. */
  attempts?: number;
  /** Seconds for each attempt, to which a feed's `wait` is added. The default is 30. */
  timeout?: number;
  /** Seconds for a request with all its attempts. The default is 10 for each attempt, and at least twice `timeout`. */
  deadline?: number;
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
  parameters?: QueryParameters;
  body?: object;
  /** The body for a signed URL, which gets no API key. */
  file?: Blob;
}

const longestWaitSeconds = 60;
const slowestBytesPerSecond = 16 << 10;
const longestTimerMs = 2 ** 31 - 1;
const allTenantsPrefix = "parley_all_";
const tenantMax = 2 ** 32 - 1;

/** Escapes a part of a path. It refuses those that would lead to another route. */
export function segment(value: string | number, name = "path"): string {
  const text = textOf(name, value);
  if (["", ".", ".."].includes(text) || /\p{Surrogate}/u.test(text)) {
    throw new ParleyError("bad_request", `${name}: ${JSON.stringify(text)} is not a valid ID`);
  }
  return encodeURIComponent(text);
}

function keyOf(given: unknown): string {
  const key = textOf("idempotencyKey", given ?? "") || crypto.randomUUID();
  if (/[^ -~]/.test(key)) throw new ParleyError("bad_request", "an idempotency key must be printable ASCII");
  return key;
}

function bodyOf(call: Call): string | undefined {
  if (!("body" in call)) return undefined;
  const body = jsonOf("body", fieldsOf("body", call.body));
  if (body === "{}" && (call.method === "PATCH" || call.id === "mark-as")) warn(`${call.id}: no field has a value, so nothing changes`);
  return body;
}

/** Returns the reason why `fetch` failed. Node.js puts it into the cause, which has a list if the host has several addresses. */
function reasonOf(error: unknown): string {
  const cause = (error as Error | undefined)?.cause ?? error;
  const causes = (cause as Partial<AggregateError> | undefined)?.errors ?? [cause];
  return causes.map((one) => one?.message || String(one)).join("; ");
}

/** Sends requests, and repeats those that are idempotent. */
export class Transport {
  /** The server's address. A ticket's `url` is relative to it. */
  readonly url: string;
  readonly #options: Options & Record<"attempts" | "timeout", number>;
  #tenant?: number;

  constructor(options: Options) {
    const { url, key, fetch } = fieldsOf("options", options, ["url", "key", "attempts", "timeout", "deadline", "fetch"]);
    this.url = String(url).replace(/\/+$/, "");
    if (!/^https?:\/\/./.test(this.url)) throw new ParleyError("bad_request", "url must start with http:// or https://");
    if (typeof key !== "string" || !/^\s*[!-~]+\s*$/.test(key)) throw wrong("key", "an API key from `parley key create`", key);
    if (fetch && typeof fetch !== "function") throw wrong("fetch", "a function", fetch);
    const attempts = numberOf("attempts", options.attempts ?? 6);
    const timeout = numberOf("timeout", options.timeout ?? 30);
    const deadline = numberOf("deadline", options.deadline ?? 0);
    this.#options = { url, key: key.trim(), fetch, attempts, timeout, deadline };
  }

  /** Returns a client with the same options, whose requests name a tenant. */
  protected withTenant<Client extends Transport>(type: new (options: Options) => Client, tenant: number): Client {
    if (!Number.isInteger(tenant) || tenant < 0 || tenant > tenantMax) throw wrong("tenant", `an integer from 0 to ${tenantMax}`, tenant);
    if (!this.#options.key.startsWith(allTenantsPrefix)) {
      throw new ParleyError("bad_request", "forTenant needs an API key from `parley key create --all-tenants`");
    }
    const client = new type(this.#options);
    client.#tenant = tenant;
    return client;
  }

  protected async call<Result>(call: Call, options: KeyedOptions = {}): Promise<Result> {
    if (call.id === "suspend-user" && ["until", "reason"].some((term) => term in Object(options))) {
      throw new ParleyError("bad_request", "options: suspendUser takes no until or reason; call suspendUserWith(user, { until, reason })");
    }
    const { signal, idempotencyKey } = fieldsOf(`${call.id}: options`, options, ["signal", "idempotencyKey"]);
    if (signal && !signal.throwIfAborted) throw wrong("signal", "an AbortSignal", signal);
    const key = call.repeat === "keyed" ? keyOf(idempotencyKey) : undefined;
    const body = bodyOf(call);
    const path = call.path + queryString(call.id, call.query, call.parameters);
    // The repeat of an import with `after` would be refused because of the first attempt's messages.
    const once = call.repeat === "never" || (call.id === "import-messages" && (call.body as { after?: number })?.after !== undefined);
    const { attempts, timeout, deadline } = this.#options;
    const headers = {
      ...(call.file ? {} : { Authorization: `Bearer ${this.#options.key}` }),
      ...(!call.file && this.#tenant !== undefined && { "Parley-Tenant": String(this.#tenant) }),
      ...(body && { "Content-Type": "application/json" }),
      ...(key && { "Idempotency-Key": key }),
    };
    const request = { method: call.method, headers, body: call.file ?? body, signal };
    const wait = Math.max(Number((call.query as { wait?: number })?.wait) || 0, 0);
    const extra = wait + (call.file?.size ?? 0) / slowestBytesPerSecond;
    let end = performance.now() / 1000 + (deadline || Math.max(10 * attempts, 2 * timeout)) + extra;
    const remaining = () => end - performance.now() / 1000;
    for (let attempt = 1; ; attempt++) {
      try {
        return resultOf(call.id, ...(await this.#send(call.id, path, request, Math.min(timeout + extra, remaining())))) as Result;
      } catch (error) {
        if (!(error instanceof ParleyError)) throw error;
        error.idempotencyKey = key;
        if (!deadline) end += error.retryAfter; // the default leaves time for the pauses that the server asks for
        const pause = Math.max(error.retryAfter, Math.min(2 ** attempt / 8, 4) * (1 + Math.random()));
        if (once || !error.temporary || attempt >= attempts || pause > Math.min(longestWaitSeconds, remaining())) throw error;
        await sleep(pause, signal);
      }
    }
  }

  async #send(id: string, path: string, request: RequestInit, seconds: number): Promise<[Response, string]> {
    request.signal?.throwIfAborted();
    const send = this.#options.fetch || fetch;
    const attempt = new AbortController();
    const abort = () => attempt.abort(new Error("timed out"));
    const timer = setTimeout(abort, Math.min(1000 * seconds, longestTimerMs));
    request.signal?.addEventListener("abort", abort);
    try {
      const response = await send(this.url + path, { ...request, redirect: "manual", signal: attempt.signal });
      return [response, await response.text()];
    } catch (cause) {
      request.signal?.throwIfAborted();
      const detail = `${id} got no response from ${this.url}: ${reasonOf(cause)}`;
      throw new ParleyError("network", detail.replace(/\/\/[^/\s]*@/g, "//"), cause); // without a password
    } finally {
      clearTimeout(timer);
      request.signal?.removeEventListener("abort", abort);
    }
  }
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
