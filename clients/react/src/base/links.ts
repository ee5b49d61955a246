/** Part is a stretch of a message: text, or a link to follow. */
export type Part = string | { href: string; text: string };

const explicit = /(?<![a-z\d])(?:https?:\/\/|www\.(?=[\p{L}\p{N}]))[^\s<>"'`]+/u;
// A domain that is not part of a word, a path, an email address or a function call. Every repetition
// before the path has a limit, so a failed match takes constant time.
const bare = /(?<![\p{L}\p{N}\p{M}@./\\-]|[\p{L}\p{N}]_)(?:[a-z\d][a-z\d-]{0,62}\.){1,8}([a-z]{2,12})(?![\p{L}\p{N}\p{M}@(+-]|[._][\p{L}\p{N}])(?::\d{1,5})?([/?#][^\s<>"'`]*)?/u;
const pattern = new RegExp(`${explicit.source}|${bare.source}`, "giu");

const generic = new Set("com org net edu gov mil info biz app dev xyz online shop store tech blog cloud news wiki social travel museum".split(" "));
// Country codes that are more often a file extension or a word. They need a path to be a link.
const ambiguous = new Set("ac ai am as at by cc cl cs do gs id in is la md mk ml mm mo ms my no pl pm ps py rs sc sh so st sv tf to".split(" "));
const regions = new Intl.DisplayNames("en", { type: "region", fallback: "none" });

/** Reports whether a name with this ending is a domain. A capital after the dot is a sentence that lacks its space. */
const isDomain = (ending: string, path = ""): boolean =>
  generic.has(ending) || (/^[a-z]{2}$/.test(ending) && (path.startsWith("/") || !ambiguous.has(ending)) && !!regions.of(ending.toUpperCase()));

const trailing = ".,;:!?…)]}»”’";

/**
 * linked splits a text into what is a link and what is not. Only http and https
 * are links, and domains without a scheme: whatever else a message says stays text. A bracket that was opened
 * inside the address belongs to it; a full stop behind it does not.
 */
export function linked(text: string): Part[] {
  if (!text.includes("://") && !text.includes(".")) return [text];
  const parts: Part[] = [];
  let end = 0;
  for (const match of text.matchAll(pattern)) {
    if (match[1] && !isDomain(match[1], match[2])) continue;
    const address = trimmed(match[0]);
    const href = safe(/^https?:\/\//i.test(match[0]) ? address : `https://${address}`);
    if (!href) continue;
    if (match.index > end) parts.push(text.slice(end, match.index));
    parts.push({ href, text: address });
    end = match.index + address.length;
  }
  if (end < text.length) parts.push(text.slice(end));
  return parts;
}

function trimmed(address: string): string {
  let end = address.length;
  while (end > 0 && trailing.includes(address[end - 1]!)) end--;
  let open = count(address, "(", end) - count(address, ")", end);
  for (; open > 0 && address[end] === ")"; open--) end++;
  return address.slice(0, end);
}

const count = (text: string, c: string, end: number) => text.slice(0, end).split(c).length - 1;

function safe(address: string): string | null {
  try {
    const url = new URL(address);
    return url.protocol === "http:" || url.protocol === "https:" ? url.href : null;
  } catch {
    return null;
  }
}

/** picture is an address that may be shown as an image, or nothing. */
export function picture(reference: string | undefined): string | null {
  if (!reference) return null;
  if (/^data:image\/(png|jpeg|gif|webp|svg\+xml|avif);base64,[A-Za-z0-9+/=]+$/.test(reference)) return reference;
  return /^https:\/\//i.test(reference) ? safe(reference) : null;
}
