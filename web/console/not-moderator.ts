import { settings } from "../src/settings.ts";

/** The server has verified the token, so it is well formed. */
function claimsOf(idToken: string): Record<string, unknown> {
  const payload = atob(idToken.split(".")[1]!.replaceAll("-", "+").replaceAll("_", "/"));
  const bytes = Uint8Array.from(payload, (character) => character.charCodeAt(0));
  return JSON.parse(new TextDecoder().decode(bytes)) as Record<string, unknown>;
}

function likelyCause(claims: Record<string, unknown>, name: string): string {
  if (!Object.hasOwn(claims, name)) {
    return (
      `The ID token has no claim “${name}”. The account may have no group or role, the provider may need a scope in --oidc-scopes, ` +
      "or --moderator-claim may name a nested claim, which does not work."
    );
  }
  const verified = name === "email" ? " An address counts only if email_verified is true." : "";
  return `No value of the claim “${name}” matches --moderators. Values are compared exactly, including case.${verified}`;
}

/** Explains the refusal of a valid ID token, with the names of its claims and without their values. */
export function explainNotModerator(idToken: string): string {
  const claims = claimsOf(idToken);
  return [
    "This account is not a moderator. Use another account, or show this to your administrator:",
    likelyCause(claims, settings.oidc!.moderatorClaim!),
    `Claims in the token: ${Object.keys(claims).sort().join(", ")}.`,
  ].join("\n\n");
}
