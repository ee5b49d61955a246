// Leaving for the provider's login page, and coming back. The messenger and the admin console share this.
import { tabKept } from "@parleychat/react/src/base/kept.ts";
import { LoginFailure } from "./failure.ts";
import type { Attempt, LoginOptions } from "./oidc-requests.ts";

export const requests = () => import("./oidc-requests.ts");

export async function leaveForProvider(options: LoginOptions): Promise<void> {
  if (!isSecureContext) throw new LoginFailure("insecure"); // PKCE needs Web Crypto
  const { url, attempt } = await (await requests()).authorize(options);
  tabKept.set("oidc-attempt", JSON.stringify({ ...attempt, route: location.hash }));
  addEventListener("pageshow", (e) => e.persisted && location.reload()); // Back must not restore a page that waits to leave
  location.assign(url);
}

/** Removes the provider's response from the page's address, if it has one, and restores the route from before the login. */
export function takeResponse(): { query: URLSearchParams; attempt: Attempt } | undefined {
  const query = new URLSearchParams(location.search);
  if (!query.has("code") && !query.has("error")) return undefined;
  const attempt = JSON.parse(tabKept.get("oidc-attempt") ?? "null") as (Attempt & { route: string }) | null;
  history.replaceState(null, "", location.pathname + (attempt?.route ?? ""));
  if (attempt?.state !== query.get("state")) throw new LoginFailure("state");
  tabKept.remove("oidc-attempt");
  return { query, attempt };
}
