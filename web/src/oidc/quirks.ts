// Where providers depart from the standards. They are recognized by the paths of their endpoints, which a custom domain keeps.
import type { AuthorizationServer } from "oauth4webapi";

export interface Quirks {
  /** The `prompt` that lets another person log in. */
  readonly askAgain: string;
  /** Parameters that request a refresh token, in place of the scope offline_access. */
  readonly offline?: Record<string, string>;
  /** Revoking one refresh token would log the user out on all their devices. */
  readonly revokesAll?: boolean;
  /** Another name for post_logout_redirect_uri. */
  readonly logoutParameter?: string;
  /** The logout page fails without id_token_hint. */
  readonly logoutNeedsToken?: boolean;
}

const standard: Quirks = { askAgain: "login" };
const google: Quirks = { askAgain: "select_account", offline: { access_type: "offline" }, revokesAll: true };
const cognito: Quirks = { ...standard, logoutParameter: "logout_uri" };
const okta: Quirks = { ...standard, logoutNeedsToken: true };

export function quirksOf(provider: AuthorizationServer): Quirks {
  const path = new URL(provider.authorization_endpoint ?? provider.issuer).pathname;
  if (path === "/o/oauth2/v2/auth") return google;
  if (path === "/oauth2/authorize") return cognito;
  if (/^\/oauth2\/([^/]+\/)?v1\/authorize$/.test(path)) return okta;
  return standard;
}
