import { ParleyError } from "./error.js";
import type { Operations } from "./operations.gen.js";
import type { KeyedOptions } from "./transport.js";
import type { Sent, StartReplyRequest } from "./types.gen.js";
import { tagOf, wrong } from "./values.js";

/** The pause after each append. The parts of a request and its pause are joined. */
const appendEveryMs = 50;
/** How often an idle writer keeps its reply open, and learns of a stop. */
const keepAliveMs = 2_000;
/** How long it does so. Then the server's timeout ends the reply. */
const silenceMaxMs = 300_000;
/** How long an aborted call may take to end its reply. */
const graceMs = 5_000;
/** More than any server accepts. */
const textMax = 512 << 10;
/** How many new replies can follow a failed one with the same idempotency key. */
const replacementsMax = 3;

/** Without `inspectMessages`, a failed reply is not replaced. */
export type ReplyRoutes = Pick<Operations, "startReply" | "appendReply" | "finishReply"> & Partial<Pick<Operations, "inspectMessages">>;
type Source = AsyncIterable<string> | Iterable<string>;

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
const hasCode = (error: unknown, code: string) => error instanceof ParleyError && error.code === code;

function isSource(value: unknown): boolean {
  const iterable = [Symbol.asyncIterator, Symbol.iterator].some((method) => typeof Reflect.get(Object(value), method) === "function");
  return iterable && !ArrayBuffer.isView(value) && tagOf(value) !== "Map";
}

/** Writes one streamed reply. It reads its source while its requests are in flight. */
export class ReplyWriter {
  readonly #api: ReplyRoutes;
  readonly #conversation: string;
  #message!: StartReplyRequest;
  #sent!: Sent;
  #replacementsLeft = 0;
  readonly #parts: string[] = [];
  /** How many parts the server has accepted. */
  #accepted = 0;
  #lastPartAt = performance.now();
  readonly #ended = new AbortController();
  #failure?: { cause: unknown };

  constructor(api: ReplyRoutes, conversation: string) {
    this.#api = api;
    this.#conversation = conversation;
  }

  /** Starts, writes and ends the reply. */
  async write(source: Source, message: StartReplyRequest, { signal, ...options }: KeyedOptions = {}): Promise<Sent> {
    if (!isSource(source)) throw wrong("parts", "an iterable or async iterable of strings", source);
    signal?.throwIfAborted();
    const grace = new AbortController();
    let timer: ReturnType<typeof setTimeout> | undefined;
    let leaveSource = () => {};
    const aborted = new Promise<void>((resolve) => (leaveSource = resolve));
    const abort = () => {
      this.#end({ cause: signal?.reason });
      timer = setTimeout(() => grace.abort(signal?.reason), graceMs);
      leaveSource();
    };
    signal?.addEventListener("abort", abort);
    try {
      this.#message = message;
      this.#replacementsLeft = options.idempotencyKey ? replacementsMax : 0;
      this.#sent = await this.#api.startReply(this.#conversation, message, { ...options, signal: grace.signal });
      const reading = this.#endAfter(this.#read(source));
      await this.#endAfter(this.#append());
      await this.#finish(grace.signal);
      await Promise.race([reading, aborted]);
      if (this.#failure) throw this.#failure.cause;
      return this.#sent;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener("abort", abort);
    }
  }

  /** Takes no more parts. The first call decides whether the reply has failed. */
  #end(failure?: { cause: unknown }): void {
    if (!this.#ended.signal.aborted) this.#failure = failure;
    this.#ended.abort();
  }

  #endAfter(task: Promise<void>): Promise<void> {
    return task.then(
      () => this.#end(),
      (cause: unknown) => this.#end({ cause }),
    );
  }

  async #read(source: Source): Promise<void> {
    let length = 0;
    let pausedAt = performance.now();
    for await (const part of source) {
      if (this.#ended.signal.aborted) return;
      if (typeof part !== "string") {
        const type = Object.prototype.toString.call(part).slice("[object ".length, -1);
        throw new ParleyError("bad_request", `a part of a reply must be a string, not ${type}`);
      }
      length += part.length;
      if (length > textMax) throw new ParleyError("too_large", `the reply has more than ${textMax} bytes`);
      this.#lastPartAt = performance.now();
      if (part) this.#parts.push(part);
      if (performance.now() - pausedAt > appendEveryMs) {
        await pause(0); // a source that never waits would keep the requests from running
        pausedAt = performance.now();
      }
    }
  }

  /** Sends what the server lacks, until the reply ends or a reader stops it. */
  async #append(): Promise<void> {
    const { signal } = this.#ended;
    let offset = 0;
    let unavailable = false;
    let differs = false; // the reply has another run's text, so appends only keep it open
    let due = performance.now() + keepAliveMs;
    for (; !signal.aborted; await pause(appendEveryMs)) {
      const count = differs ? 0 : this.#parts.length;
      if (performance.now() - this.#lastPartAt > silenceMaxMs) continue;
      if ((unavailable || count === this.#accepted) && performance.now() < due) continue;
      try {
        const text = this.#parts.slice(offset > 0 ? this.#accepted : 0, count).join("");
        const append = (seq: number) => this.#api.appendReply(this.#conversation, seq, { offset, text }, { signal });
        const { size, stop } = await this.#request(append, signal);
        // The server has more bytes if another run is ahead, and fewer if the text ends within a surrogate pair.
        const written = new TextEncoder().encode(this.#parts.slice(0, count).join("")).length;
        [this.#accepted, offset, unavailable] = [count, Math.min(size, written), false];
        if (stop) return;
        due = performance.now() + keepAliveMs;
      } catch (error) {
        if (hasCode(error, "wrong_offset") && offset > 0) {
          offset = 0;
        } else if (hasCode(error, "bad_request") && !differs) {
          [differs, this.#accepted, offset, due] = [true, 0, 0, 0];
        } else if (error instanceof ParleyError && error.temporary) {
          unavailable = true;
          due = performance.now() + Math.max(keepAliveMs, 1000 * error.retryAfter);
        } else {
          throw error;
        }
      }
    }
  }

  /** Stores the text. While it is too large, the reply fails with half of the parts that the server has not accepted. */
  async #finish(signal: AbortSignal): Promise<void> {
    for (let count = this.#parts.length; ; count = (count + this.#accepted) >> 1) {
      const body = { text: this.#parts.slice(0, count).join(""), ...(this.#failure && { failed: true }) };
      try {
        return await this.#request((seq) => this.#api.finishReply(this.#conversation, seq, body, { signal }), signal);
      } catch (cause) {
        this.#failure ??= { cause };
        if (!hasCode(cause, "too_large") || count === this.#accepted) return;
      }
    }
  }

  /** Makes a request for the reply, or for its replacement. */
  async #request<T>(send: (seq: number) => Promise<T>, signal: AbortSignal): Promise<T> {
    for (;;) {
      try {
        return await send(this.#sent.seq);
      } catch (error) {
        if (!hasCode(error, "too_late") || !(await this.#replace(signal))) throw error;
      }
    }
  }

  /** Starts a new reply if this one has failed without this call's text. Every run derives the same key for it. */
  async #replace(signal: AbortSignal): Promise<boolean> {
    if (this.#replacementsLeft === 0 || this.#accepted > 0 || this.#failure) return false;
    const { seq, message_id } = this.#sent;
    try {
      const page = await this.#api.inspectMessages?.(this.#conversation, { after: seq - 1, limit: 1 }, { signal });
      if (!page?.messages.some((message) => message.seq === seq && message.failed)) return false;
      const idempotencyKey = `parley.replace ${message_id}`;
      this.#sent = await this.#api.startReply(this.#conversation, this.#message, { idempotencyKey, signal });
    } catch (error) {
      if (error instanceof ParleyError && !error.temporary) return false;
      throw error;
    }
    this.#replacementsLeft--;
    return true;
  }
}
