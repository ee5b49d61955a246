// Cards are sent and stored as JSON text. The SDK checks them itself, because the server cannot check an encrypted one.
import type { Card, Message, Place } from "./api.js";
import { callView } from "./call.js";
import { ParleyError, reasonOf } from "./errors.js";
import type { LinkDetails } from "./link-api.js";
import { hostOf, limitedDetails, linkPreviewOf } from "./link.js";
import { wellFormedJson } from "./metadata.js";
import { checkNewPoll, pollTerms, pollView } from "./poll.js";
import type { MessageRecord } from "./store.js";
import { utf8 } from "./wire/bytes.js";

const cardMax = 12_288;
const depthMax = 16;
const typeMax = 64;

const isDeeper = (value: unknown, levels: number): boolean =>
  typeof value === "object" && value !== null && (levels === 0 || Object.values(value).some((v) => isDeeper(v, levels - 1)));

const isDegrees = (value: unknown, max: number): boolean => typeof value === "number" && Math.abs(value) <= max;

/** Throws for an invalid card. It accepts any type, because a later version may add some. */
function parse(json: string): Card {
  const size = utf8(json).length;
  if (size > cardMax) throw new Error(`it is ${size} bytes; the limit is ${cardMax}`);
  const card = JSON.parse(json) as Card | null;
  if (typeof card?.type !== "string") throw new Error("it must be an object with a type");
  if (isDeeper(card, depthMax)) throw new Error(`it is nested more than ${depthMax} levels deep`);
  if (card.type === "location" && !(isDegrees(card.latitude, 90) && isDegrees(card.longitude, 180))) {
    throw new Error("a location needs a latitude from -90 to 90 and a longitude from -180 to 180");
  }
  if (card.type === "link" && !hostOf(card.url))
    throw new Error("a link needs an http or https URL of up to 2048 bytes, without a user name");
  if (card.type === "poll") pollTerms(card);
  return card;
}

/** Returns a card's JSON, or "" for none. */
export function encodeCard(card: Card | null | undefined): string {
  if (card === undefined || card === null) return "";
  try {
    const json = wellFormedJson(JSON.stringify(card) ?? "null");
    const parsed = parse(json);
    const { type } = parsed;
    if (type === "poll") checkNewPoll(parsed);
    if (type.length <= typeMax && /^(call|link|location|poll|[\w-]+(\.[\w-]+)+)$/.test(type)) return json;
    throw new Error(`its type is "${type}"; use location, or a name with a dot of up to ${typeMax} characters, such as shop.offer`);
  } catch (e) {
    throw new ParleyError("bad_card", "invalid card: " + reasonOf(e));
  }
}

type Carrier = Pick<MessageRecord, "card" | "annotations"> & { readonly text?: string | undefined };

/** Returns the properties of a view that come from its card, if there is a valid one. */
export function cardView({ card: json, text, annotations }: Carrier): Pick<Message, "card" | "poll" | "link" | "call"> | undefined {
  if (!json) return undefined;
  try {
    const card = parse(json);
    if (card.type === "poll" && text !== undefined) return { card, poll: pollView(card, annotations) };
    if (card.type === "call") return { card, ...callView(annotations) };
    const link = linkPreviewOf(card, text ?? "");
    return { card, ...(link && { link }) };
  } catch {
    return undefined; // the app shows the text
  }
}

/** Returns the card of a link, if the page has anything to show. The image is left out if the card has no space for it. */
export function linkCard(url: string, details: LinkDetails): Card | undefined {
  const { image, ...texts } = limitedDetails(details);
  if (!texts.title && !texts.description && !image) return undefined;
  const card = { type: "link", url, ...texts };
  return image && utf8(JSON.stringify({ ...card, image })).length <= cardMax ? { ...card, image } : card;
}

/** Returns the text and the card for `client.send(id, text, { card })`. The text has a link to a map. Throws `bad_card`. */
export function locationMessage({ latitude, longitude, accuracy, name, address }: Place): { text: string; card: Card } {
  const card = parse(encodeCard({ type: "location", latitude, longitude, accuracy, name, address }));
  const link = `https://www.openstreetmap.org/?mlat=${Number(latitude.toFixed(6))}&mlon=${Number(longitude.toFixed(6))}`;
  return { text: [name, address, link].filter(Boolean).join("\n"), card };
}
