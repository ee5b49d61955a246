// What the operator has configured. The server writes it into the page; see node/page_settings.go.

export interface OidcSettings {
  readonly issuer: string;
  readonly clientId: string;
  readonly scope?: string;
  readonly skipConsent?: boolean;
  readonly nameClaim?: string;
  readonly pictureClaim?: string;
  /** The client has a secret, so token requests go through the server. */
  readonly relay?: boolean;
  /** Set if this client's ID tokens can open the admin API. */
  readonly moderatorClaim?: string;
}

interface Settings {
  readonly name?: string;
  readonly logo?: string;
  readonly color?: string;
  readonly subjectClaim?: string;
  readonly oidc?: OidcSettings;
}

export const settings = JSON.parse(document.querySelector<HTMLMetaElement>('meta[name="parley-settings"]')?.content ?? "{}") as Settings;

export const appName = settings.name ?? "Parley";

/** The token claim that holds the user ID. */
export const subjectClaim = settings.subjectClaim ?? "sub";
