// Logging in by OpenID Connect. The messenger connects to the server with the ID token.
import type { Client } from "@parleychat/client";
import { kept } from "@parleychat/react/src/base/kept.ts";
import { settings } from "../settings.ts";
import { LoginFailure } from "./failure.ts";
import { leaveForProvider, requests, takeResponse } from "./redirect.ts";
import { exclusively, readSession, writeSession } from "./session-store.ts";
import type { UserInfo } from "./user-info.ts";

export interface OidcLogin {
  /** The first ID token. */
  readonly oidc: string;
  readonly info?: UserInfo;
}

/** Leaves for the provider's login page. */
export const startLogin = (): Promise<void> => leaveForProvider({ askAgain: kept.get("oidc-logged-out") !== null, offline: true });

/**
 * Finishes the login that the provider has redirected back from, if the page's address is such a response.
 * Providers differ in what a refresh token takes, so the page may leave once more: without requesting one, or to ask for consent.
 */
export async function finishLogin(): Promise<OidcLogin | "leaving" | undefined> {
  requests().catch(() => undefined); // now, because a later release no longer serves this version of the file
  const response = takeResponse();
  if (!response) return undefined;
  const { query, attempt } = response;
  let redeemed;
  try {
    redeemed = await (await requests()).redeem(query, attempt);
  } catch (e) {
    if (attempt.consent) return undefined; // the login before it is stored, and lasts as long as its ID token
    if (!attempt.offline || !mayForbidOffline(query, e)) throw e;
    await leaveForProvider({ askAgain: attempt.askAgain === true && !query.has("code") });
    return "leaving";
  }
  const { session, info } = redeemed;
  await exclusively(() => writeSession(session));
  kept.remove("oidc-logged-out");
  if (attempt.offline && !session.refreshToken && !attempt.consent && !settings.oidc!.skipConsent) {
    await leaveForProvider({ offline: true, consent: true }); // OpenID Connect Core 1.0, section 11
    return "leaving";
  }
  return { oidc: session.idToken, info };
}

/** Keycloak refuses offline access only when the code is redeemed, and without CORS headers, so the page sees a network error. */
function mayForbidOffline(query: URLSearchParams, failure: unknown): boolean {
  if (query.has("error")) return query.get("error") === "invalid_scope";
  return failure instanceof LoginFailure && (failure.reason === "unreachable" || failure.reason === "refused");
}

/** Returns the login that this browser has stored. It needs no network. */
export async function storedLogin(): Promise<OidcLogin | undefined> {
  if (kept.get("oidc-logged-out") !== null) return undefined; // the page may have closed before endSession got the lock
  const session = await readSession();
  return session && { oidc: session.idToken };
}

/** Returns a valid ID token, renewed if it is due, or undefined if the session has ended. It throws if a later call may succeed. */
export const currentToken = (): Promise<string | undefined> =>
  exclusively(async () => {
    const session = await readSession();
    if (!session || Date.now() < session.renewAt) return session?.idToken;
    let { refreshToken } = session;
    if (refreshToken) {
      try {
        const renewed = await (await requests()).refresh(refreshToken);
        await writeSession(renewed);
        return renewed.idToken;
      } catch (e) {
        const expired = Date.now() >= session.expiresAt; // until then, an invalid response may be followed by a valid one
        if (e instanceof LoginFailure && e.reason !== "unreachable" && (e.reason !== "invalid" || expired)) refreshToken = undefined;
        else if (expired) throw e;
      }
    }
    const valid = Date.now() < session.expiresAt;
    await writeSession(valid ? { ...session, refreshToken } : undefined);
    return valid ? session.idToken : undefined;
  });

/**
 * Deletes the session and revokes its refresh token. Returns the provider's logout page, if it is reachable and has one.
 * The provider may still remember the user, so the next login asks who they are.
 */
export async function endSession(): Promise<string | undefined> {
  kept.set("oidc-logged-out", "");
  const session = await exclusively(async () => {
    const last = await readSession();
    await writeSession(undefined);
    return last;
  });
  return (
    session &&
    requests()
      .then((r) => r.revoke(session))
      .catch(() => undefined)
  );
}

/** Fills a new user's profile from the UserInfo response. The server has already applied what the ID token says. */
export async function adoptUserInfo(client: Client, { name, picture, fallback }: UserInfo): Promise<void> {
  if (!name && !picture) return;
  const [own] = await client.profiles([client.user]);
  if (!own || (own.name && (own.name !== fallback || own.name === name))) return;
  if (picture && !own.picture) await client.setProfile({ picture });
  if (name && !client.connection.cannotSetName) await client.setProfile({ name });
}
