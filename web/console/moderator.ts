// Signing in at the identity provider. Like an API key, the tokens stay in this tab's memory.
import { kept, tabKept } from "@parleychat/react/src/base/kept.ts";
import { LoginFailure } from "../src/oidc/failure.ts";
import { leaveForProvider, requests, takeResponse } from "../src/oidc/redirect.ts";
import type { Session } from "../src/oidc/session-store.ts";
import { settings } from "../src/settings.ts";
import { ApiError } from "./api.ts";

export const hasProvider = settings.oidc !== undefined;

/** Set while this tab is signed in, so that a reload returns to the provider without a click. */
const signedIn = "console-signed-in";
/** Set once someone has signed out or was refused, so that the provider asks who is next. */
const signedOut = "console-signed-out";

export const startSignIn = (): Promise<void> => leaveForProvider({ askAgain: kept.get(signedOut) !== null });

/** Finishes a sign-in, or after a reload starts one. */
export async function resumeSignIn(): Promise<ProviderSession | "leaving" | undefined> {
  const response = takeResponse();
  if (response) {
    const { session } = await (await requests()).redeem(response.query, response.attempt);
    tabKept.set(signedIn, "");
    kept.remove(signedOut);
    return new ProviderSession(session);
  }
  if (tabKept.get(signedIn) === null) return undefined;
  tabKept.remove(signedIn);
  await startSignIn();
  return "leaving";
}

export function forgetSignIn(): void {
  tabKept.remove(signedIn);
  kept.set(signedOut, "");
}

const failures: Record<LoginFailure["reason"], string> = {
  denied: "The sign-in was cancelled or denied.",
  refused: "The identity provider refused the sign-in:",
  expired: "The sign-in has expired. Sign in again.",
  state: "This sign-in was not started in this tab, or was already used. Sign in again.",
  unreachable: "Cannot reach the identity provider.",
  invalid: "The identity provider’s response is not valid:",
  insecure: "Signing in needs HTTPS. Open the console at its https:// address.",
};

export function explainSignIn(error: unknown): string {
  return error instanceof LoginFailure ? `${failures[error.reason]} ${error.message}` : (error as Error).message;
}

export class ProviderSession {
  #session: Session;
  #renewal?: Promise<void>;

  constructor(session: Session) {
    this.#session = session;
  }

  /** Returns the ID token, renewed if that is due and possible. The server refuses one that has expired. */
  async token(): Promise<string> {
    const { refreshToken, renewAt } = this.#session;
    if (refreshToken && Date.now() >= renewAt) {
      this.#renewal ??= this.#renew(refreshToken); // a refresh token may work only once
      await this.#renewal;
    }
    return this.#session.idToken;
  }

  async #renew(refreshToken: string): Promise<void> {
    try {
      this.#session = await (await requests()).refresh(refreshToken);
    } catch (e) {
      if (e instanceof LoginFailure && e.reason !== "unreachable") this.#session = { ...this.#session, refreshToken: undefined };
      else if (Date.now() >= this.#session.expiresAt) throw new ApiError(explainSignIn(e));
    } finally {
      this.#renewal = undefined;
    }
  }

  /** Ends the session at the provider too, if it is reachable. */
  async signOut(): Promise<void> {
    forgetSignIn();
    const logoutPage = await (await requests()).revoke(this.#session).catch(() => undefined);
    if (logoutPage) location.assign(logoutPage);
  }
}
