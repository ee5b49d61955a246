import { createContext } from "preact";
import { useContext } from "preact/hooks";
import { explainNotModerator } from "./not-moderator.ts";
import type { Scope, Ticket } from "./types.ts";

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

type Credential = string | { token(): Promise<string> };

interface Problem {
  name?: string;
  detail?: string;
  flaws?: { message?: string }[];
}

const explanations: Record<string, string> = {
  bad_token: "The server does not accept this API key. It may have been revoked.",
  not_member: "This conversation does not exist. It may have been deleted.",
  no_media: "This file was deleted. Only an open report keeps the files of a deleted message, and for at most 30 days.",
  unknown_user: "There is no such user.",
};

/** Returns why a moderator has no access at all, if that is the problem. */
function lockoutOf({ name, detail = "" }: Problem, idToken: string): string | undefined {
  if (detail.includes("token tenant must be")) return "Your sign-in names no valid tenant. Its ID token needs a number in “tenant”.";
  if (name === "bad_token") return "Your sign-in has expired, or the server does not accept it. Sign in again.";
  if (name === "revoked") return "Your access was revoked.";
  if (name === "suspended") return "Your account is suspended.";
  if (detail.endsWith("is not a moderator")) return explainNotModerator(idToken);
  return undefined;
}

function explain(status: number, { name = "", detail = "", flaws = [] }: Problem): string {
  const scope = /API key lacks the scope "(\w+)"/.exec(detail)?.[1];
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

/** Reports whether an API key is for all tenants, so that each request must name one. */
export const isForAllTenants = (key: string): boolean => key.startsWith("parley_all_");

/** The admin API with one API key or moderator, in one tenant. The credential is kept only here, in memory. */
export class Api {
  readonly #credential: Credential;
  readonly #onRefused: (error: ApiError) => void;

  /** Set by signIn. */
  moderator?: { user: string; scopes: Scope[] };

  /** `onRefused` is called when the server does not accept the credential at all. `tenant` is for a key for all tenants. */
  constructor(
    credential: Credential,
    onRefused: (error: ApiError) => void,
    readonly tenant?: string,
  ) {
    this.#credential = credential;
    this.#onRefused = onRefused;
  }

  /** Returns the API of another tenant. It shares nothing that this one has loaded. */
  forTenant(tenant: string): Api {
    return new Api(this.#credential, this.#onRefused, tenant);
  }

  /** A moderator's first request. */
  async signIn(): Promise<void> {
    this.moderator = (await (await this.#request("POST", "/sign-in")).json()) as Api["moderator"];
  }

  /** An API key's scopes are not known, so it may try everything. */
  allows(scope: Scope): boolean {
    return this.moderator?.scopes.includes(scope) ?? true;
  }

  /** Returns the address of an attachment or a picture. */
  async signedUrl(target: string): Promise<URL> {
    const ticket = await this.get<Ticket>(target);
    return new URL(`..${ticket.url}`, location.href); // a proxy may add a prefix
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
    const credential = this.#credential;
    const isKey = typeof credential === "string";
    const bearer = isKey ? credential : await credential.token();
    const response = await fetch(`${root}admin${target}`, {
      method,
      headers: {
        Authorization: `Bearer ${bearer}`,
        ...(this.tenant !== undefined && { "Parley-Tenant": this.tenant }),
        ...(body && { "Content-Type": "application/json" }),
      },
      body: body && JSON.stringify(body),
      cache: "no-store",
      redirect: "error",
      signal: AbortSignal.timeout(timeout),
    }).catch(() => {
      throw new ApiError("Cannot reach the server.");
    });
    if (response.ok) return response;
    const problem = (await response.json().catch(() => ({}))) as Problem;
    const lockout = isKey ? undefined : lockoutOf(problem, bearer);
    const error = new ApiError(lockout ?? explain(response.status, problem), response.status, problem.name);
    if (lockout || response.status === 401) this.#onRefused(error);
    throw error;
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
