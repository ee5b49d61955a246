// Logging in by OpenID Connect. The messenger connects to the server with the ID token.
import type { Client } from "@parleychat/client";
import { kept, tabKept } from "@parleychat/react/src/base/kept.ts";
import { LoginFailure } from "./failure.ts";
import type { Attempt, UserInfo } from "./oidc-requests.ts";
import { exclusively, readSession, writeSession } from "./session-store.ts";

export interface OidcLogin {
  /** The first ID token. */
  readonly oidc: string;
  readonly info?: UserInfo;
}

const requests = () => import("./oidc-requests.ts");

/** Leaves for the provider's login page. */
export async function startLogin(): Promise<void> {
  if (!isSecureContext) throw new LoginFailure("insecure"); // PKCE needs Web Crypto
  const { url, attempt } = await (await requests()).authorize(kept.get("oidc-logged-out") !== null);
  tabKept.set("oidc-attempt", JSON.stringify({ ...attempt, route: location.hash }));
  location.assign(url);
}

/** Finishes the login that the provider has redirected back from, if the page's address is such a response. */
export async function finishLogin(): Promise<OidcLogin | undefined> {
  requests().catch(() => undefined); // now, because a later release no longer serves this version of the file
  const query = new URLSearchParams(location.search);
  if (!query.has("code") && !query.has("error")) return undefined;
  const attempt = JSON.parse(tabKept.get("oidc-attempt") ?? "null") as (Attempt & { route: string }) | null;
  history.replaceState(null, "", location.pathname + (attempt?.route ?? ""));
  if (attempt?.state !== query.get("state")) throw new LoginFailure("state");
  tabKept.remove("oidc-attempt");
  const { session, info } = await (await requests()).redeem(query, attempt);
  await exclusively(() => writeSession(session));
  kept.remove("oidc-logged-out");
  return { oidc: session.idToken, info };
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
export async function adoptUserInfo(client: Client, { name, picture }: UserInfo): Promise<void> {
  if (!name && !picture) return;
  const [own] = await client.profiles([client.user]);
  if (!own || own.name) return;
  if (picture && !own.picture) await client.setProfile({ picture });
  if (name && !client.connection.cannotSetName) await client.setProfile({ name });
}
