import { createContext } from "preact";
import { useContext } from "preact/hooks";

/** The REST API, relative to the page, because a proxy may add a prefix. */
const root = new URL("../v1/", location.href).href;

const timeout = 30_000;

/** A refused or failed request. Its message is a sentence for the moderator. */
export class ApiError extends Error {
  /** `status` is 0 if there was no response. `code` is the name of the server's error code. */
  constructor(
    message: string,
    readonly status = 0,
    readonly code = "",
  ) {
    super(message);
  }
}

interface Problem {
  name?: string;
  detail?: string;
  flaws?: { message?: string }[];
}

const explanations: Record<string, string> = {
  bad_token: "The server does not accept this API key. It may have been revoked.",
  not_member: "This conversation does not exist. It may have been deleted.",
  unknown_user: "There is no user with that name.",
};

function explain(status: number, { name = "", detail = "", flaws = [] }: Problem): string {
  const scope = /lacks the scope "(\w+)"/.exec(detail)?.[1];
  if (scope) return `This API key lacks the scope “${scope}”. Sign in with a key that has it.`;
  const known = explanations[name];
  if (known) return known;
  const text = [detail.replace(/^\w+: /, ""), ...flaws.map((flaw) => flaw.message)].filter(Boolean).join(": ");
  if (text) return `${text[0]!.toUpperCase()}${text.slice(1)}.`;
  return status === 429 || status >= 500
    ? "The server is busy or unavailable. Try again."
    : `The server refused the request (${name || status}).`;
}

/** Builds a path from a template, with each value as one escaped segment. */
export function path(parts: TemplateStringsArray, ...values: (string | number)[]): string {
  return String.raw(parts, ...values.map((value) => encodeURIComponent(value)));
}

/** Builds a query string without the empty values. */
export function query(values: Record<string, string | number | string[] | undefined>): string {
  const pairs = Object.entries(values).flatMap(([name, value]) => [value ?? []].flat().map((v) => [name, String(v)]));
  return `?${new URLSearchParams(pairs.filter(([, value]) => value !== ""))}`;
}

/** The admin API with one key. The key is kept only here, in memory. */
export class Api {
  readonly #key: string;
  readonly #onRevoked: () => void;

  constructor(key: string, onRevoked: () => void) {
    this.#key = key;
    this.#onRevoked = onRevoked;
  }

  async get<T>(target: string): Promise<T> {
    return (await (await this.#request("GET", target)).json()) as T;
  }

  async change(method: "PUT" | "PATCH" | "DELETE", target: string, body?: object): Promise<void> {
    await this.#request(method, target, body);
  }

  async #request(method: string, target: string, body?: object): Promise<Response> {
    // A browser resolves such a segment even if it is escaped, so the request would reach another route.
    if (/\/\.{1,2}(\/|\?|$)/.test(target))
      throw new ApiError("A browser cannot address a user named “.” or “..”. Use the parley admin command.");
    const response = await fetch(`${root}admin${target}`, {
      method,
      headers: { Authorization: `Bearer ${this.#key}`, ...(body && { "Content-Type": "application/json" }) },
      body: body && JSON.stringify(body),
      cache: "no-store",
      redirect: "error",
      signal: AbortSignal.timeout(timeout),
    }).catch(() => {
      throw new ApiError("Cannot reach the server.");
    });
    if (response.ok) return response;
    const problem = (await response.json().catch(() => ({}))) as Problem;
    if (response.status === 401) this.#onRevoked();
    throw new ApiError(explain(response.status, problem), response.status, problem.name);
  }
}

/** Returns the key that a server with --dev gives to its own page, or undefined. */
export async function developmentKey(): Promise<string | undefined> {
  try {
    const response = await fetch(`${root}dev/key`, {
      method: "POST",
      headers: { "Content-Type": "application/json" },
      signal: AbortSignal.timeout(timeout),
    });
    return response.ok ? ((await response.json()) as { key: string }).key : undefined;
  } catch {
    return undefined;
  }
}

export const ApiContext = createContext<Api | null>(null);

export const useApi = (): Api => useContext(ApiContext)!;
