import type { Metadata } from "./api.js";
import { ParleyError, reasonOf } from "./errors.js";
import { utf8 } from "./wire/bytes.js";

/** The server's limit, in bytes of JSON. */
const metadataMax = 2048;

/** Replaces the unpaired surrogates in a result of JSON.stringify. */
export function wellFormedJson(json: string): string {
  // JSON.stringify escapes only unpaired surrogates. Escaped backslashes are matched to skip them.
  return json.replace(/(\\\\)|\\ud[89a-f]../g, (_, backslash?: string) => backslash ?? "\ufffd");
}

/** Returns metadata as it is sent and stored: JSON, or "" for none. */
export function encodeMetadata(metadata: Metadata | null | undefined): string {
  if (metadata == null) return "";
  let json: string | undefined;
  try {
    json = JSON.stringify(metadata);
  } catch (e) {
    throw new ParleyError("bad_request", "invalid metadata: " + reasonOf(e));
  }
  if (json?.[0] !== "{") throw new ParleyError("bad_request", "metadata must be a JSON object");
  json = wellFormedJson(json);
  const size = utf8(json).length;
  if (size > metadataMax) throw new ParleyError("too_large", `metadata is ${size} bytes; the limit is ${metadataMax}`);
  return json;
}

/** Returns the `metadata` property of a view, if there is one. */
export function metadataView(json: string | undefined): { metadata: Metadata } | undefined {
  try {
    return json ? { metadata: JSON.parse(json) as Metadata } : undefined;
  } catch {
    return undefined; // one bad value must not stop the client
  }
}
