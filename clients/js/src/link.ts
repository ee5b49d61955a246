// The card of a link preview. Its sender can write anything, so every field is checked again before it is shown.
// @ts-expect-error The package has no declarations.
import { toASCII } from "punycode.js/punycode.es6.js";
import type { Card } from "./api.js";
import type { LinkDetails, LinkPreview } from "./link-api.js";
import { unspaced, withoutBidiControls } from "./text/characters.js";
import { utf8 } from "./wire/bytes.js";

const urlMax = 2_048;
const titleMax = 200;
const descriptionMax = 400;
/** 6,144 bytes in Base64. */
const imageMax = 8_192;

/** Returns the host of an HTTP URL in ASCII, or undefined if browsers could read another host from it. Phones have no usable `URL`. */
export function hostOf(url: unknown): string | undefined {
  if (typeof url !== "string" || utf8(url).length > urlMax) return undefined;
  const [, name] = /^https?:\/\/([^\s/?#:]{1,253}|\[[\da-f:.]+\])(?::\d+)?(?:[/?#]\S*)?$/i.exec(url) ?? [];
  const host = name && (toASCII as (domain: string) => string)(name.normalize("NFKC").toLowerCase());
  return host && /^([\w.-]+|\[[\da-f:.]+\])$/.test(host) ? host : undefined;
}

/** Returns one line of limited length, without the controls that change the direction of text. */
function line(value: unknown, max: number): string {
  if (typeof value !== "string") return "";
  const text = withoutBidiControls(value).replace(/[\s\p{Cc}]+/gu, " ");
  return [...text.trim()].slice(0, max).join("");
}

function isJpeg(value: unknown): value is string {
  return typeof value === "string" && value.length <= imageMax && value.length % 4 === 0 && /^\/9j\/[a-zA-Z\d+/]*={0,2}$/.test(value);
}

/** Returns the details of a page within the limits of a card. */
export function limitedDetails({ title, description, image }: LinkDetails | Card): Omit<LinkPreview, "url" | "host"> {
  return { title: line(title, titleMax), description: line(description, descriptionMax), ...(isJpeg(image) && { image }) };
}

/** Consumes code and the start of each link, so that a URL inside either is skipped. */
const codeOrLink = /```[^]*?```|`[^`\n]+`|https?:\/\/[\w./?=&#%:+~-]*/gi;
/** Also consumes words, paths and e-mail addresses, so that a host inside one is skipped. */
const codeOrWord = /```[^]*?```|`[^`\n]+`|https?:\/\/[\w./?=&#%:+~-]*|[a-z\d\u00c0-\u052f@./-][\w./?=&#%+~@-]*/gi;
/** More of a URL. Punctuation and formatting markers alone are not. */
const continuation = /^[.,;:!?*_~'(]*[\p{L}\p{N}/#%&=+@$-]/u;

/** Reports whether a URL is a whole link of the text, outside code. The Go package internal/base/text/textlink has the same rules. */
export function hasLink(text: string, url: string): boolean {
  const endsWithHost = /^\w+:\/\/[^/?#]+$/.test(url);
  const occurs = (written: string, starts: RegExp) =>
    [...text.matchAll(starts)].some(({ index }) => {
      if (!text.startsWith(written, index)) return false;
      const rest = text.slice(index + written.length);
      return !continuation.test(rest) || (endsWithHost && unspaced.test(rest.charAt(0)));
    });
  const [, bare] = /^https:\/\/([\w-]+\..+)$/.exec(url) ?? []; // a link without a scheme opens with https
  return occurs(url, codeOrLink) || (!!bare && occurs(bare, codeOrWord));
}

/** Returns what to show of a link card, or undefined if it is invalid or its URL is not a link of the text. */
export function linkPreviewOf(card: Card | undefined, text: string): LinkPreview | undefined {
  if (card?.type !== "link" || typeof card.url !== "string" || !hasLink(text, card.url)) return undefined;
  const host = hostOf(card.url);
  return host ? { url: card.url, host, ...limitedDetails(card) } : undefined;
}
