import type { OidcSettings } from "../settings.ts";

/** The profile of a provider that puts names only into its UserInfo response. */
export interface UserInfo {
  readonly name?: string;
  readonly picture?: string;
  /** The user name that the server falls back to, and that `name` replaces. */
  readonly fallback?: string;
}

type Claims = Record<string, unknown>;

/** Finds an email address or a phone number. node/profile_claims.go has the same expression, and the same order of names. */
const contactAddress = /\S@\S+\.\S|^\+?[\d ().-]{7,}$/;

/** Microsoft's UserInfo response has a picture URL that needs an access token. */
const privatePicture = /^https:\/\/graph\.microsoft\./;

const line = (claim: unknown): string => (typeof claim === "string" ? claim.replace(/[\s\p{Cc}]+/gu, " ").trim() : "");

function nameIn(info: Claims, claim: string): string {
  if (claim !== "name") return line(info[claim]);
  const candidates = [info.name, `${line(info.given_name)} ${line(info.family_name)}`, info.preferred_username].map(line);
  return candidates.find((name) => name && !contactAddress.test(name)) ?? "";
}

/** Reads a UserInfo response. `token` has the claims of the ID token. */
export function profileOf(info: Claims, token: Claims, { nameClaim, pictureClaim }: OidcSettings): UserInfo {
  const name = nameClaim ? [...nameIn(info, nameClaim)].slice(0, 100).join("") : "";
  const picture = pictureClaim && !(pictureClaim in token) ? line(info[pictureClaim]) : "";
  const usable = /^https:\/\/[!-~]{1,504}$/.test(picture) && !privatePicture.test(picture);
  const fellBack = nameClaim === "name" && !token.name;
  return { name, picture: usable ? picture : "", fallback: fellBack ? line(token.preferred_username) : "" };
}
