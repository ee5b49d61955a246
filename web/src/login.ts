import { kept, tabKept } from "@parleychat/react/src/base/kept.ts";
import { unsignedToken } from "./offline.ts";
import { oidc } from "./oidc/load.ts";
import type { OidcLogin } from "./oidc/session.ts";
import { settings, subjectClaim } from "./settings.ts";

/** Login is who uses this tab: a demo user, for whom a server that runs with --dev
 * makes a token whenever one is needed; whoever a pasted token names; or whoever is logged in at
 * the app of `--login`, with the first token that it gave, or at the provider of `--issuer`.
 * `pending` is the app's answer, if the page has opened for the last user without waiting for it. */
export type Login = { demo: string } | { token: string } | { app: string; pending?: Promise<string> } | OidcLogin;

/** appAt is the endpoint that the server names with --login: whose page this is, it says. Else null. */
export const appAt = document.querySelector<HTMLMetaElement>('meta[name="parley-login"]')?.content ?? null;

// The browser keeps the login of each user once. Under "login" a tab keeps only whose it is, and the
// browser who came last: a tab that was away comes back to his newest token, or to none if he logged out.

/**
 * remembered is the login of this tab's user, or of the last one of this browser, whose the tab is
 * from then on. A tab that was opened for somebody else (`#as-somebody-else`) begins with none.
 */
export function remembered(): Login | null {
  if (appAt !== null || settings.oidc) return null; // the app or the OIDC session remembers
  if (location.hash === "#as-somebody-else") {
    history.replaceState(null, "", location.pathname);
    tabKept.set("login", "");
  }
  const key = tabKept.get("login") ?? kept.get("login");
  if (!key) return null;
  tabKept.set("login", key);
  return loginOf(kept.get(key));
}

function loginOf(text: string | null): Login | null {
  try {
    const l = JSON.parse(text ?? "null") as Partial<Record<"demo" | "token", unknown>> | null;
    if (typeof l?.demo === "string") return { demo: l.demo };
    if (typeof l?.token === "string") return { token: l.token };
  } catch { /* not one of ours */ }
  return null;
}

export function remember(login: Login): void {
  if ("app" in login || "oidc" in login) return; // see appToken and oidc/session.ts
  const key = keyOf(login);
  kept.set(key, JSON.stringify(login));
  kept.set("login", key);
  tabKept.set("login", key);
}

/** forget leaves this tab without a login, and new ones without this user's; all of his, where he logs out. */
export function forget(login: Login, loggedOut: boolean): void {
  const key = keyOf(login);
  if (loggedOut) kept.remove(key);
  forgetAppUser();
  if (kept.get("login") === key) kept.remove("login");
  tabKept.set("login", "");
}

/** offlineAppLogin is the user who last logged in through the app, until their last token expires or either login is known to have ended. */
export function offlineAppLogin(): { app: string } | null {
  try {
    const claims = JSON.parse(kept.get("app-user") ?? "{}") as Claims;
    const token = unsignedToken(claims);
    return subjectOf(token) && Date.now() < Number(claims.exp) * 1000 ? { app: token } : null;
  } catch {
    return null;
  }
}

export const forgetAppUser = (): void => kept.remove("app-user");

/** offlineToken opens the user's store without a request. */
export const offlineToken = (login: Login): string => unsignedToken("demo" in login ? { sub: login.demo } : claimsOf(tokenIn(login)));

/** keyOf tells users apart who have the same name in two tenants. */
export function keyOf(login: Login): string {
  const tenant = "demo" in login ? 0 : claimsOf(tokenIn(login)).tenant;
  return `login${tenant ? `/${tenant}` : ""}.${nameOf(login)}`;
}

/** NoDemo says that the server gives no tokens: it runs without --dev. */
export class NoDemo extends Error {}

/** Refused says that the server will not make a token of this name. */
export class Refused extends Error {}

/** demoUsers are the names that a server with --dev offers. */
export async function demoUsers(): Promise<string[]> {
  const r = await fetch("/v1/dev/users");
  if (r.status === 404 || r.status === 405) throw new NoDemo("this server has no demo users");
  if (!r.ok) throw new Error(`the server returned HTTP ${r.status}`);
  return ((await r.json()) as { users: string[] | null }).users ?? [];
}

export async function demoToken(user: string): Promise<string> {
  const r = await fetch("/v1/dev/token", {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ user }),
    signal: AbortSignal.timeout(20_000),
  });
  if (r.status === 404 || r.status === 405) throw new NoDemo("this server does not issue demo tokens");
  if (r.status === 400) throw new Refused((await r.text()).trim());
  if (!r.ok) throw new Error(`the server returned HTTP ${r.status}`);
  return ((await r.json()) as { token: string }).token;
}

/** LoggedOut says that nobody is logged in at the app, or somebody else by now; and where one logs in, if it told. */
export class LoggedOut extends Error {
  constructor(readonly login: string | null) { super("not logged in to the app"); }
}

/** appToken asks the app for a token of whoever is logged in there, and remembers them for offlineAppLogin. */
export async function appToken(): Promise<string> {
  const r = await fetch(appAt!, { credentials: "include", cache: "no-store", signal: AbortSignal.timeout(20_000) });
  if (r.status === 401) throw new LoggedOut(loginPage(await r.json().catch(() => null), r.url));
  if (!r.ok) throw new Error(`the login endpoint returned HTTP ${r.status}`);
  const { token } = Object(await r.json()) as { token?: unknown };
  if (typeof token !== "string" || !subjectOf(token)) throw new Error("the login endpoint returned no valid token");
  const { sub, tenant, exp } = claimsOf(token);
  kept.set("app-user", JSON.stringify({ sub, tenant, exp }));
  return token;
}

/** loginPage is the address that an answer names, if it is one of a page and no script. */
function loginPage(answer: unknown, base: string): string | null {
  const { login } = Object(answer) as { login?: unknown };
  if (typeof login !== "string" || !URL.canParse(login, base)) return null;
  const url = new URL(login, base);
  return url.protocol === "https:" || url.protocol === "http:" ? url.href : null;
}

/** nextToken returns a new token, if there is one and it is of the same user as the first. */
async function nextToken(first: string, next: Promise<string | undefined>): Promise<string> {
  const token = await next;
  if (!token) throw new LoggedOut(null);
  const [was, is] = [claimsOf(first), claimsOf(token)];
  if (was.sub !== is.sub || (was.tenant ?? 0) !== (is.tenant ?? 0)) throw new LoggedOut(null);
  return token;
}

/** subjectOf reads whom a token names, without believing it: that is the server's. */
export function subjectOf(token: string): string | null {
  const { sub } = claimsOf(token);
  return typeof sub === "string" && sub ? sub : null;
}

type Claims = { sub?: unknown; tenant?: unknown; exp?: unknown };

function claimsOf(token: string): Claims {
  try {
    const part = token.split(".")[1]!.replaceAll("-", "+").replaceAll("_", "/");
    const bytes = Uint8Array.from(atob(part), (c) => c.charCodeAt(0));
    const claims = Object(JSON.parse(new TextDecoder().decode(bytes)));
    return { ...claims, sub: claims[subjectClaim] };
  } catch {
    return {};
  }
}

const tokenIn = (login: Exclude<Login, { demo: string }>): string => ("app" in login ? login.app : "oidc" in login ? login.oidc : login.token);

export async function tokenOf(login: Login, pending?: Promise<string>): Promise<string> {
  if ("demo" in login) return demoToken(login.demo);
  if ("token" in login) return login.token;
  return nextToken(tokenIn(login), "app" in login ? pending ?? appToken() : oidc!.currentToken());
}

export const nameOf = (login: Login): string => ("demo" in login ? login.demo : subjectOf(tokenIn(login)) ?? "");
