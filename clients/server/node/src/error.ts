import type { Outcome, Problem } from "./types.gen.js";

/** Any failure of this package. */
export class ParleyError extends Error {
  override readonly name = "ParleyError";
  /** The HTTP status of the failure, or 0. */
  status = 0;
  /** The seconds for which the server has asked the caller to wait, or 0. */
  retryAfter = 0;
  problem?: Problem;
  /** The result of each message, if a request with several may have stored some. */
  outcomes?: Outcome[];
  /** The key with which the call can be repeated. */
  idempotencyKey?: string;

  /** @param code The name of the server's error code, such as `frozen`, or `network`, `bad_response` or `bad_signature`. */
  constructor(
    readonly code: string,
    detail: string,
    cause?: unknown,
  ) {
    super(detail.startsWith(`${code}: `) ? detail : `${code}: ${detail}`, cause === undefined ? {} : { cause });
  }

  /** Whether the same request can succeed later. It may also have taken effect. */
  get temporary(): boolean {
    return this.code === "network" || this.code === "overloaded" || [408, 429, 502, 503, 504].includes(this.status);
  }
}

export function errorOf(problem: Problem): ParleyError {
  const flaws = (problem.flaws ?? []).map(({ where, message }) => `${where ?? "request"}: ${message}`);
  const error = new ParleyError(problem.name, [problem.detail ?? problem.title, ...flaws].join("; "));
  return Object.assign(error, { status: problem.status, problem });
}
