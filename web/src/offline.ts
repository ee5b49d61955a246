// Opening the stored conversations while the server is unreachable, when no token can be fetched.
import { subjectClaim } from "./settings.ts";

/** How long the start waits for an answer before it takes the network for absent, in milliseconds. */
const answerWait = 3_000;

/** stalled resolves when a request that starts now has taken too long. */
export const stalled = (): Promise<void> =>
  new Promise((resolve) => AbortSignal.timeout(answerWait).addEventListener("abort", () => resolve()));

/** unreachable reports whether the server that serves this page is down or out of reach. */
export const unreachable = (): Promise<boolean> =>
  fetch(location.pathname, { method: "HEAD", cache: "no-store", signal: AbortSignal.timeout(answerWait) }).then(
    (r) => r.status >= 500,
    () => true,
  );

/** unsignedToken names a user, which is all that the SDK needs to open their store. No server accepts it. */
export function unsignedToken(claims: { sub?: unknown; tenant?: unknown }): string {
  const json = new TextEncoder().encode(JSON.stringify({ [subjectClaim]: claims.sub, tenant: claims.tenant }));
  return `offline.${btoa(String.fromCharCode(...json))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "")}.offline`;
}
