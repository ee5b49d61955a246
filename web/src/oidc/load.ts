import { settings } from "../settings.ts";
import type * as Oidc from "./oidc-login.ts";

/** The code of the OpenID Connect login. It is set before the first render if the server has a provider. */
export let oidc: typeof Oidc | undefined;

/** Fetches that code. The service worker stores it, so the page also opens offline. */
export async function loadOidc(): Promise<void> {
  if (settings.oidc) oidc = await import("./oidc-login.ts").catch(() => undefined);
}
