import type { ParleyError } from "./errors.js";
import { fromBase64, textOf } from "./wire/bytes.js";

/** Whose a device is. Users of two tenants may have the same name. */
export interface Owner {
  readonly user: string;
  /** 0 where the token names none. */
  readonly tenant: number;
}

/** What a client knows of its owner when it opens: who it is, why there is no token, or the promise of either. */
export type FoundOwner = Owner | ParleyError | Promise<Owner | ParleyError>;

/** Whom a token names. The server alone checks it; here it says which of the device's
 * stores is his, so that the app can draw before there is a connection. */
export function ownerOf(token: string, claim = "sub"): Owner {
  const { [claim]: sub, tenant } = claimsOf(token);
  return { user: String(sub ?? ""), tenant: Number(tenant) || 0 };
}

/** Returns a token's claims, unverified. A malformed token has none. */
export function claimsOf(token: string): Record<string, unknown> {
  try {
    return Object(JSON.parse(textOf(fromBase64(token.split(".")[1]!)))) as Record<string, unknown>;
  } catch {
    return {};
  }
}

/** What a browser calls the owner's store, its lock and its channel. No host has a slash, so
 * no name of a user looks like a tenant. */
export function storeName(host: string, { user, tenant }: Owner): string {
  return `parley ${host}${tenant > 0 ? `/${tenant}` : ""} ${user}`;
}
