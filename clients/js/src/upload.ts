// Resumable uploads by the core of tus 1.0, for every platform. See docs/reference/protocol-features.md.
import { now } from "./core/clock.js";
import { ParleyError } from "./errors.js";
import { persevere, retriesMax, stallMax, stallMin, watched } from "./stall.js";
import type { UploadTicket } from "./store.js";

/** A piece should take so many milliseconds, because a buffering proxy loses an interrupted one. */
const pieceTime = 2_000;
const pieceMin = 32_768;
/** The size of a piece, and of a file that takes one request. nginx passes 1 MiB by default. */
const pieceMax = 1_000_000;
/** A file of more than twice this size tries pieces up to it, until one fails. On a fast link, round trips would dominate. */
const largePieceMax = 16_000_000;
/** How often the server may lose what it had received, as it does in a failover. */
const lossesMax = 5;

/** One request of an upload. Its body is `size` bytes of the file from `offset`. */
export interface Piece {
  readonly url: string;
  readonly method: "HEAD" | "PATCH" | "PUT";
  readonly headers: Readonly<Record<string, string>>;
  readonly offset: number;
  readonly size: number;
}

/** A response. `type` is its `Content-Type`, unless the platform hides that, and `offset` is its `Upload-Offset`. */
export interface Answer {
  readonly status: number;
  readonly type?: string | null;
  readonly offset?: string | null;
}

/** Makes a request. `sent` takes how many bytes have left, and how many may still be in buffers. */
export type Send = (piece: Piece, signal: AbortSignal, sent: (bytes: number, buffered?: number) => void) => Promise<Answer>;

/** A file, encrypted if necessary, and the ticket for exactly these bytes. */
export interface Source {
  readonly ticket: UploadTicket;
  readonly size: number;
  readonly type: string;
  readonly send: Send;
}

export interface UploadControl {
  readonly progress?: ((sent: number, size: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** The outbox's side of an upload. */
export interface UploadOwner {
  /** Stores a new ticket. */
  keep(ticket: UploadTicket): void;
  /** Hears that the server has more of the file. */
  advanced(): void;
}

type Ask = (method: Piece["method"], offset: number, size: number, headers: Piece["headers"]) => Promise<Answer>;

const isProblem = ({ type }: Answer): boolean => type === undefined || /problem\+json/.test(type!);

/** Upload is the state of one file's upload. It outlasts connections, so that each `run` continues the last. */
export class Upload {
  /** How many bytes the server has confirmed. */
  offset = 0;
  failures = 0;
  retries = 1;
  #ticket: UploadTicket | undefined;
  /** Whether the server may have a part. */
  #begun: boolean;
  #piece = pieceMin;
  #largeMax = largePieceMax;
  #losses = 0;
  readonly #owner: UploadOwner | undefined;

  constructor(ticket?: UploadTicket, owner?: UploadOwner) {
    this.#ticket = ticket;
    this.#begun = !!ticket;
    this.#owner = owner;
  }

  /** Uploads the rest, and returns the media ID. `open` keeps the earlier ticket if that has a URL and is for the same bytes. */
  async run(
    open: (earlier: UploadTicket | undefined) => Promise<Source>,
    resolve: (url: string) => Promise<string>,
    control: UploadControl,
  ): Promise<string> {
    const reopen = async () => {
      const opened = await open(this.#ticket);
      if (opened.ticket.url !== this.#ticket?.url) this.#owner?.keep(opened.ticket);
      this.#ticket = opened.ticket;
      return opened;
    };
    let source = await reopen();
    await persevere(this, control.signal, async () => {
      if (!this.#ticket!.url) source = await reopen();
      await this.#attempt(await resolve(source.ticket.url), source, control);
    });
    control.progress?.(source.size, source.size);
    return source.ticket.media;
  }

  async #attempt(url: string, { size: total, type, send }: Source, { progress, signal }: UploadControl): Promise<void> {
    const ask: Ask = async (method, offset, size, headers) => {
      if (signal?.aborted) throw signal.reason;
      const whole = method === "PUT";
      // An interrupted PUT may be lost. After the last piece, the server may have to copy the file to its object store.
      const storing = offset + size === total ? total / 1_000 : 0;
      const patience = whole && this.failures ? stallMax : stallMin * (1 + this.failures) + storing;
      const answer = await watched("upload", patience, signal, (aborted, moved) =>
        send({ url, method, headers, offset, size }, aborted, (bytes, buffered = Math.min(bytes, pieceMax)) => {
          moved(whole ? buffered : Math.min(buffered, pieceMin));
          if (size) progress?.(offset + bytes, total);
        }),
      );
      if (answer.offset) this.#reached(Number(answer.offset), total);
      return answer;
    };

    const resumes = this.#begun || total > pieceMax;
    this.#begun = true;
    let known = false; // whether Parley has answered just now
    if (resumes) {
      let answer = await ask("HEAD", 0, 0, {}); // without a header, a browser sends no preflight
      for (let offset = -1; answer.status < 300 && answer.offset && this.offset > offset;) {
        offset = this.offset;
        if (offset === total) return;
        answer = await this.#patch(ask, total);
      }
      // A proxy may pass only PUT, and so does a host without `request`.
      if (answer.status !== 405 && answer.status !== 501) throw this.#errorOf(answer);
      known = isProblem(answer);
    }
    const answer = await ask("PUT", 0, total, { "Content-Type": type });
    // Parley answers 200 for a file that it has already. A captive portal answers 200 to anything.
    const repeated = answer.status === 200 && (known || answer.offset);
    if (answer.status !== 201 && !repeated) throw this.#errorOf(answer);
  }

  /** Sends the next piece, and chooses the size of the one after it. */
  async #patch(ask: Ask, total: number): Promise<Answer> {
    const offset = this.offset;
    const largeMax = this.#largeMax;
    const began = now();
    const size = Math.min(this.#piece, total - offset, total > 2 * largePieceMax ? largeMax : pieceMax);
    // These limits stay unless the piece arrives. To another origin, a proxy's 413 looks like any other failure.
    this.#piece = Math.max(size >> 2, pieceMin);
    if (size > pieceMax) this.#largeMax = pieceMax;
    const headers = { "Tus-Resumable": "1.0.0", "Content-Type": "application/offset+octet-stream", "Upload-Offset": String(offset) };
    const answer = await ask("PATCH", offset, size, headers);
    if (answer.status < 300) {
      this.#largeMax = largeMax;
      this.#piece = Math.max(Math.floor(size * Math.min(pieceTime / (now() - began), 4)), pieceMin);
    }
    return answer.status === 413 && size > pieceMax ? this.#patch(ask, total) : answer;
  }

  #reached(offset: number, total: number): void {
    if (!(offset >= 0 && offset <= total) || (offset < this.offset && ++this.#losses > lossesMax)) {
      throw new ParleyError("unavailable", `upload failed: the server reports offset ${offset} after ${this.offset}`);
    }
    if (offset > this.offset) {
      this.failures = 0;
      if (this.#owner)
        this.#owner.advanced(); // it repeats the upload once there is a connection
      else this.retries = retriesMax;
    }
    this.offset = offset;
  }

  #errorOf(answer: Answer): ParleyError {
    const { status } = answer;
    const error = (code: ParleyError["code"], more = "") => new ParleyError(code, `upload failed: HTTP ${status}${more}`);
    if (status === 413) return error("too_large");
    if (status === 429 || (status === 409 && !answer.offset)) return error("overloaded");
    if (status >= 500) return error("unavailable");
    // A body that breaks off behind a proxy gets 400.
    if (status === 408 || status === 400) return new ParleyError("network", "upload timed out");
    if (status < 400 || !isProblem(answer)) return error("network", " is not Parley's answer");
    if (status === 403 || status === 404) this.#ticket = { ...this.#ticket!, url: "" };
    // A power cut can damage the server's part. It is deleted then, so the file gets one more chance.
    else if (status !== 409 && (status !== 422 || !this.offset || this.#losses)) return error("refused");
    return error("network");
  }
}
