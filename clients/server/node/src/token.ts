import { fromBase64, toBase64Url, utf8 } from "./bytes.js";
import { ParleyError } from "./error.js";
import { fieldsOf, jsonOf, numberOf, warn, wrong } from "./values.js";

export interface TokenOptions {
  /** Seconds until the token expires. The default is 3600. */
  ttl?: number;
  /** Chooses a key of the key file, or gives a PEM key its ID. */
  kid?: string;
  /** Further claims, such as `tenant`, `iss` and `aud`. */
  claims?: Record<string, unknown>;
}

/** A token's iat is this far in the past, because the server refuses one from a clock that is ahead. */
const clockSkewSeconds = 300;

const algorithms = {
  HS256: { name: "HMAC", hash: "SHA-256" },
  EdDSA: { name: "Ed25519" },
  ES256: { name: "ECDSA", namedCurve: "P-256", hash: "SHA-256" },
  RS256: { name: "RSASSA-PKCS1-v1_5", hash: "SHA-256" },
};

/** Signs a user's token without a request. `keys` is the content of a file from `parley keygen`, or a PKCS #8 private key in PEM. */
export async function signToken(keys: string | Uint8Array, user: string | number | bigint, options: TokenOptions = {}): Promise<string> {
  const { ttl, claims, kid: keyId } = fieldsOf("signToken: options", options, ["ttl", "kid", "claims"]);
  const isId = typeof user === "string" ? user !== "" : typeof user === "bigint" || Number.isSafeInteger(user);
  if (!isId) throw wrong("user", "a string or an integer", user);
  const seconds = numberOf("ttl", ttl ?? 3600);
  if (seconds === 0 || seconds === Infinity) throw wrong("ttl", "a positive number of seconds", ttl);
  if (typeof (keyId ?? "") !== "string") throw wrong("kid", "a string", keyId);
  if (typeof keys !== "string" && typeof keys?.byteLength !== "number") throw wrong("keys", "the content of a key file", keys);
  const text = typeof keys === "string" ? keys : new TextDecoder().decode(keys);
  const { alg, kid, key } = await importKey(text.trim(), keyId ?? undefined).catch(() => {
    // Without the cause, which can quote the key.
    throw new ParleyError("bad_request", "found no signing key; pass the content of a file from `parley keygen`, or a PEM private key");
  });
  const iat = Math.floor(Date.now() / 1000) - clockSkewSeconds;
  const payload = { iat, ...claimsOf(claims), sub: String(user), exp: Math.floor(Date.now() / 1000 + seconds), jti: crypto.randomUUID() };
  const signed = [{ alg, typ: "JWT", kid }, payload].map((part) => toBase64Url(utf8(JSON.stringify(part)))).join(".");
  return `${signed}.${toBase64Url(new Uint8Array(await crypto.subtle.sign(algorithms[alg], key, utf8(signed))))}`;
}

function claimsOf(given: TokenOptions["claims"]): Record<string, unknown> {
  const claims = fieldsOf("claims", given);
  jsonOf("claims", claims); // only as a check, because a claim can be null
  if ("tenant" in claims && (claims.tenant ?? "") === "") warn("claims: tenant is given without a value, so the token names no tenant");
  return claims;
}

async function importKey(text: string, kid?: string): Promise<{ alg: keyof typeof algorithms; kid?: string; key: CryptoKey }> {
  const pem = /-----BEGIN PRIVATE KEY-----([^-]+)/.exec(text)?.[1];
  if (pem) {
    const importAs = async (alg: keyof typeof algorithms) => {
      return { alg, kid, key: await crypto.subtle.importKey("pkcs8", fromBase64(pem), algorithms[alg], false, ["sign"]) };
    };
    return Promise.any([importAs("EdDSA"), importAs("ES256"), importAs("RS256")]);
  }
  const { keys } = JSON.parse(text) as { keys: { kid?: string; k?: string }[] };
  const jwk = keys.find((key) => key.k && (!kid || key.kid === kid));
  if (!jwk?.k) throw new Error("no secret key");
  return { alg: "HS256", kid: jwk.kid, key: await crypto.subtle.importKey("raw", fromBase64(jwk.k), algorithms.HS256, false, ["sign"]) };
}
