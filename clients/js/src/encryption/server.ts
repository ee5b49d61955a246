import { now, type ServerClock } from "../core/clock.js";
import type { Session } from "../core/session.js";
import { isRetry, UNAVAILABLE } from "../views.js";
import { fromHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { hashOf } from "./codes.js";

export const STALE_EPOCH = 1007;
export const OPAQUE = "application/octet-stream";

/** Transfers the layer's own files: large handshakes and archives. Addresses are as the server gave them. */
export interface Http {
  put(url: string, bytes: Uint8Array, signal: AbortSignal): Promise<void>;
  /** There is a body only if the status is 200 and it has at most `max` bytes. */
  get(url: string, max: number, signal: AbortSignal): Promise<{ readonly status: number; readonly body?: Uint8Array }>;
}

/** How many of the layer's own requests are in flight at once. */
const requestsMax = 16;
/** The size of a handshake's file. */
const partMax = 16 * 1024 * 1024;

const codes = {
  overloaded: 1001,
  unavailable: UNAVAILABLE,
  not_member: 2001,
  not_allowed: 2002,
  too_large: 2003,
  bad_request: 2004,
  too_late: 2010,
  bad_card: 2019,
  no_media: 2013,
  encrypted: 2016,
};

/** A refusal of the server, or of the layer in its place. */
export class Refused extends Error {
  constructor(readonly error: wire.Error) {
    super(error.message || error.name);
  }

  static as(name: keyof typeof codes, message: string, retryAfterMs = 0): Refused {
    return new Refused({ code: codes[name], name, message, expected: 0, retryAfterMs });
  }
}

/** Whether an error says that the same request will never succeed. */
export const isPermanent = (e: unknown): e is Refused => e instanceof Refused && !isRetry(e.error.code) && e.error.code < 3000;

/** For `catch`: turns a permanent refusal into undefined. */
export function ignorePermanent(e: unknown): undefined {
  if (isPermanent(e)) return undefined;
  throw e;
}

/** Server is one session as the layer uses it. Nothing here retries. */
export class Server {
  readonly session: Session;
  readonly incarnation: bigint;
  readonly #ended = new AbortController();
  readonly #waiting: (() => void)[] = [];
  #running = 0;

  constructor(
    session: Session,
    readonly http: Http,
    private readonly clock: ServerClock,
    /** Takes the server's time from a reply that took `delay` milliseconds. */
    private readonly heard: (time: number, delay: number) => void,
  ) {
    this.session = session;
    this.incarnation = session.welcome.incarnation;
    void session.ended.then(() => this.#ended.abort());
  }

  /** The server's time in milliseconds. */
  get now(): number {
    return this.clock.now();
  }

  /** Sends a request at once, and resolves with its reply, which can be an error. */
  write(q: Init<wire.Request>): Promise<wire.ServerMessage> {
    return new Promise((resolve, reject) => this.session.write(q, (m) => (m ? resolve(m) : reject(new Error("connection closed")))));
  }

  /** Sends a request when it has its turn, and throws `Refused` if it fails. */
  async ask<K extends keyof wire.ServerMessage>(q: Init<wire.Request>, field: K): Promise<NonNullable<wire.ServerMessage[K]>> {
    if (this.#running < requestsMax) this.#running++;
    else await new Promise<void>((resolve) => this.#waiting.push(resolve));
    try {
      const asked = now();
      const m = await this.write(q);
      if (m.error) throw new Refused(m.error);
      const micros = (m.keyStatus ?? m.group)?.now;
      if (micros) this.heard(micros / 1000, now() - asked);
      if (!m[field]) throw Refused.as("unavailable", `the reply has no ${field}`);
      return m[field];
    } finally {
      const next = this.#waiting.shift();
      if (next) next();
      else this.#running--;
    }
  }

  /** Returns the bytes of a part, or undefined if it is absent, deleted or too large. */
  async download(id: string, part: wire.Part | undefined): Promise<Uint8Array | undefined> {
    if (!part?.media.length) return part?.data.length ? part.data : undefined;
    const ticket = await this.ask({ download: { conversation: fromHex(id), media: part.media } }, "ticket").catch(ignorePermanent);
    if (!ticket) return undefined;
    const { status, body } = await this.http.get(ticket.url, partMax, this.signal());
    if (status === 200 || status === 404) return body;
    throw Refused.as("unavailable", `download failed: HTTP ${status}`);
  }

  /** Uploads a part, and returns its media ID. */
  async upload(id: string, data: Uint8Array<ArrayBuffer>): Promise<Uint8Array> {
    const ticket = await this.ask(
      { upload: { conversation: fromHex(id), size: data.length, type: OPAQUE, sha256: await hashOf(data) } },
      "ticket",
    );
    await this.http.put(ticket.url, data, this.signal());
    return ticket.media;
  }

  /** Ends a transfer with the session. One that has stopped ends by itself. */
  signal(): AbortSignal {
    return this.#ended.signal;
  }
}
