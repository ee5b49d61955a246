// The requests to the provider. This file and its library are loaded on demand; bundle-worker.ts knows its name.
import * as oauth from "oauth4webapi";
import { settings } from "../settings.ts";
import { LoginFailure } from "./failure.ts";
import { quirksOf } from "./quirks.ts";
import type { Session } from "./session-store.ts";
import { profileOf, type UserInfo } from "./user-info.ts";

export interface LoginOptions {
  /** Makes the provider ignore its own session. */
  readonly askAgain?: boolean;
  /** Requests a refresh token that outlasts the provider's session, if the provider has a way to. */
  readonly offline?: boolean;
  readonly consent?: boolean;
}

/** What a login has requested, and the secrets that tie the provider's response to the tab that started it. */
export interface Attempt extends LoginOptions {
  readonly state: string;
  readonly nonce: string;
  readonly verifier: string;
}

const config = settings.oidc!;
// The server checks a token's times. A device whose clock is wrong must still be able to log in.
const client: oauth.Client = { client_id: config.clientId, [oauth.clockTolerance]: 7 * 86_400 };
const onLoopback = new URL(config.issuer).protocol === "http:"; // the server allows HTTP nowhere else
const redirectUri = new URL(".", location.href).href;
const renewAheadMax = 5 * 60_000;
const tokenMax = 8 << 10; // as in internal/access/auth/token.go

const options = {
  [oauth.allowInsecureRequests]: onLoopback || (config.relay === true && location.protocol === "http:"), // as on localhost
  [oauth.customFetch]: async (url: string, init: object) => {
    const response = await fetch(url, { ...init, signal: AbortSignal.timeout(20_000) }).catch(() => undefined);
    if (!response || response.status >= 500 || response.status === 429) throw new LoginFailure("unreachable");
    return response;
  },
};

/** Throws an error of the library as a LoginFailure. */
function fail(e: unknown): never {
  if (e instanceof LoginFailure) throw e;
  if (!(e instanceof oauth.AuthorizationResponseError || e instanceof oauth.ResponseBodyError))
    throw new LoginFailure("invalid", (e as Error).message);
  const reasons = {
    access_denied: "denied",
    invalid_grant: "expired",
    temporarily_unavailable: "unreachable",
    server_error: "unreachable",
  } as const;
  const reason = Object.hasOwn(reasons, e.error) ? reasons[e.error as keyof typeof reasons] : "refused";
  throw new LoginFailure(reason, e.error_description ? `${e.error} (${e.error_description})` : e.error);
}

/** Sends the requests that need the client's secret through the server, which adds it. */
function withRelay(provider: oauth.AuthorizationServer): oauth.AuthorizationServer {
  if (!config.relay) return provider;
  return {
    ...provider,
    token_endpoint: `${location.origin}/v1/oidc/token`,
    ...(provider.revocation_endpoint && { revocation_endpoint: `${location.origin}/v1/oidc/revoke` }),
  };
}

/**
 * Runs requests with the provider's current discovery document.
 * Fetching it also shows that the provider is up before the page leaves for it.
 */
async function withProvider<T>(use: (provider: oauth.AuthorizationServer) => Promise<T>): Promise<T> {
  const issuer = new URL(config.issuer);
  return oauth
    .discoveryRequest(issuer, options)
    .then((response) => oauth.processDiscoveryResponse(issuer, response))
    .then(withRelay)
    .then(use)
    .catch(fail);
}

/** Returns a page of the provider to navigate to, which must not be a script. */
function pageUrl(endpoint: string | undefined, parameters: Record<string, string>): string {
  const url = new URL(endpoint ?? "");
  if (url.protocol !== "https:" && !(onLoopback && url.protocol === "http:")) throw new LoginFailure("invalid", `${url.protocol} endpoint`);
  for (const [name, value] of Object.entries(parameters)) if (value) url.searchParams.set(name, value);
  return url.href;
}

function scopesFor(provider: oauth.AuthorizationServer, offline: boolean): string[] {
  const usual = ["openid", "profile"];
  if (provider.scopes_supported?.includes("offline_access")) usual.push("offline_access");
  if (config.moderatorClaim === "email") usual.push("email");
  return (config.scope?.split(" ") ?? usual).filter((scope) => offline || scope !== "offline_access");
}

/** Returns the provider's login page. */
export const authorize = ({
  askAgain = false,
  offline = false,
  consent = false,
}: LoginOptions): Promise<{ url: string; attempt: Attempt }> =>
  withProvider(async (provider) => {
    const quirks = quirksOf(provider);
    const scopes = scopesFor(provider, offline);
    const attempt = {
      state: oauth.generateRandomState(),
      nonce: oauth.generateRandomNonce(),
      verifier: oauth.generateRandomCodeVerifier(),
      offline: offline && (scopes.includes("offline_access") || quirks.offline !== undefined),
      askAgain,
      consent,
    };
    const url = pageUrl(provider.authorization_endpoint, {
      response_type: "code",
      client_id: config.clientId,
      redirect_uri: redirectUri,
      scope: scopes.join(" "),
      state: attempt.state,
      nonce: attempt.nonce,
      code_challenge: await oauth.calculatePKCECodeChallenge(attempt.verifier),
      code_challenge_method: "S256",
      prompt: consent ? "consent" : askAgain ? quirks.askAgain : "", // Entra ID takes only one value
      ...(offline && quirks.offline),
    });
    return { url, attempt };
  });

function sessionOf(tokens: oauth.TokenEndpointResponse, refreshToken?: string): Session {
  const idToken = tokens.id_token!;
  if (idToken.length > tokenMax) {
    const advice = "Ask your administrator to put fewer groups or other claims into it.";
    throw new LoginFailure("invalid", `the ID token has ${idToken.length} bytes, and the server accepts at most 8 KiB. ${advice}`);
  }
  const claims = oauth.getValidatedIdTokenClaims(tokens)!;
  const lifetime = (claims.exp - claims.iat) * 1000;
  const expiresAt = Date.now() + lifetime - 1000; // iat is rounded down
  return {
    idToken,
    refreshToken: tokens.refresh_token ?? refreshToken,
    mayModerate: config.moderatorClaim !== undefined && [claims[config.moderatorClaim] ?? []].flat().length > 0,
    expiresAt,
    renewAt: expiresAt - Math.min(0.6 * lifetime, renewAheadMax),
  };
}

/** Exchanges the code that the provider redirected back with. */
export const redeem = (query: URLSearchParams, attempt: Attempt): Promise<{ session: Session; info: UserInfo }> =>
  withProvider(async (provider) => {
    const parameters = oauth.validateAuthResponse(provider, client, query, attempt.state);
    const response = await oauth.authorizationCodeGrantRequest(
      provider,
      client,
      oauth.None(),
      parameters,
      redirectUri,
      attempt.verifier,
      options,
    );
    const tokens = await oauth.processAuthorizationCodeResponse(provider, client, response, {
      expectedNonce: attempt.nonce,
      requireIdToken: true,
    });
    return { session: sessionOf(tokens), info: await userInfo(provider, tokens).catch(() => ({})) };
  });

async function userInfo(provider: oauth.AuthorizationServer, tokens: oauth.TokenEndpointResponse): Promise<UserInfo> {
  const claims = oauth.getValidatedIdTokenClaims(tokens)!;
  // The server takes them from the token, if they are there.
  if ([config.nameClaim, config.pictureClaim].every((claim) => !claim || claim in claims)) return {};
  const response = await oauth.userInfoRequest(provider, client, tokens.access_token, options);
  const info = await oauth.processUserInfoResponse(provider, client, claims.sub, response);
  return profileOf(info, claims, config);
}

/** Gets a new ID token. The standard lets a provider omit it (OpenID Connect Core 1.0, section 12.2), which ends the session. */
export const refresh = (refreshToken: string): Promise<Session> =>
  withProvider(async (provider) => {
    const response = await oauth.refreshTokenGrantRequest(provider, client, oauth.None(), refreshToken, options);
    const tokens = await oauth.processRefreshTokenResponse(provider, client, response);
    if (!tokens.id_token) throw new LoginFailure("expired");
    return sessionOf(tokens, refreshToken);
  });

/** Revokes the refresh token, and returns the provider's logout page if it has one. */
export const revoke = ({ idToken, refreshToken, mayModerate }: Session): Promise<string | undefined> =>
  withProvider(async (provider) => {
    const quirks = quirksOf(provider);
    if (refreshToken && provider.revocation_endpoint && !quirks.revokesAll)
      await oauth.revocationRequest(provider, client, oauth.None(), refreshToken, options).catch(() => undefined);
    if (!provider.end_session_endpoint || (mayModerate && quirks.logoutNeedsToken)) return undefined;
    return pageUrl(provider.end_session_endpoint, {
      id_token_hint: mayModerate ? "" : idToken, // a token for the admin API must not stay in the browser's history
      client_id: config.clientId,
      post_logout_redirect_uri: redirectUri,
      ...(quirks.logoutParameter && { [quirks.logoutParameter]: redirectUri }),
    });
  });
