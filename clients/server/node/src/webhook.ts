import { fromBase64 } from "./bytes.js";
import { ParleyError } from "./error.js";
import type { CloudEvent } from "./types.gen.js";
import { wrong } from "./values.js";

/** The headers of a Fetch API request, or of a Node.js one. */
export type RequestHeaders = { get(name: string): string | null } | Record<string, string | string[] | undefined>;

const toleranceSeconds = 300;
const signaturesMax = 32;

/**
 * Verifies a request to a webhook or to the moderation hook, and returns its events. The hook's request has one.
 * `secrets` is a secret, several, or the content of the server's secret file. `body` must be exactly as it arrived.
 */
export async function verifyWebhook(
  secrets: string | readonly string[],
  body: string | Uint8Array | ArrayBuffer,
  headers: RequestHeaders,
): Promise<CloudEvent[]> {
  const keys = await importSecrets([secrets].flat().join("\n"));
  if (typeof body !== "string" && typeof body?.byteLength !== "number") {
    throw new ParleyError("bad_request", "pass the raw body of the request, not its parsed JSON");
  }
  if (!headers || typeof headers !== "object") throw wrong("headers", "the request's headers", headers);
  const timestamp = header(headers, "webhook-timestamp");
  if (!/^\d+$/.test(timestamp) || Math.abs(Date.now() / 1000 - Number(timestamp)) > toleranceSeconds) {
    throw new ParleyError("bad_signature", "webhook-timestamp is missing, or more than 5 minutes from now");
  }
  const content = new Blob([body as BlobPart]);
  const signed = await new Blob([`${header(headers, "webhook-id")}.${timestamp}.`, content]).arrayBuffer();
  for (const signature of header(headers, "webhook-signature").split(" ", signaturesMax)) {
    if (!/^v1,[A-Za-z0-9+/]{43}=$/.test(signature)) continue;
    for (const key of keys) {
      if (await crypto.subtle.verify("HMAC", key, fromBase64(signature.slice(3)), signed)) return parse(await content.text());
    }
  }
  throw new ParleyError("bad_signature", "no signature matches; check the secret, and pass the raw body");
}

async function importSecrets(text: string): Promise<CryptoKey[]> {
  const importOne = async ([, secret]: string[]) =>
    crypto.subtle.importKey("raw", fromBase64(secret!), { name: "HMAC", hash: "SHA-256" }, false, ["verify"]);
  const keys = await Promise.all([...text.matchAll(/^\s*whsec_(\S+)/gm)].map(importOne)).catch(() => []);
  if (keys.length === 0) throw new ParleyError("bad_request", "a webhook secret must be whsec_ followed by base64");
  return keys;
}

function header(headers: RequestHeaders, name: string): string {
  if (typeof headers.get === "function") return headers.get(name) ?? "";
  return String(Object.entries(headers).find(([key]) => key.toLowerCase() === name)?.[1] ?? "");
}

function parse(text: string): CloudEvent[] {
  try {
    return [JSON.parse(text)].flat();
  } catch (cause) {
    throw new ParleyError("bad_request", "the body is not JSON", cause);
  }
}
