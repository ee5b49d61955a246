import { locationMessage, type Card } from "@parleychat/client";
import { t } from "../base/i18n.ts";

export interface Place {
  readonly latitude: number;
  readonly longitude: number;
  readonly name: string;
  readonly address: string;
  /** The text that the SDK sends with this location, which says no more than the card. */
  readonly text: string;
}

const within = (value: unknown, limit: number): value is number => typeof value === "number" && Math.abs(value) <= limit;

/** Returns the place of a valid location card. The server cannot check the card of an encrypted message. */
export function locationOf(card: Card): Place | undefined {
  const { type, latitude, longitude } = card;
  const [name, address] = [card.name ?? "", card.address ?? ""];
  if (type !== "location" || !within(latitude, 90) || !within(longitude, 180)) return undefined;
  if (typeof name !== "string" || typeof address !== "string") return undefined;
  const place = { latitude, longitude, name, address };
  try {
    return { ...place, text: locationMessage(place).text };
  } catch {
    return undefined; // it is too large
  }
}

const line = (text: string): string => text.slice(0, 300).replace(/\p{Bidi_Control}/gu, "");

/** Returns the two lines that show a place, and the URL of its map. */
export function describePlace(place: Place) {
  const [latitude, longitude] = [place.latitude.toFixed(5), place.longitude.toFixed(5)];
  return {
    title: line(place.name) || t("Location"),
    detail: line(place.address) || `${latitude}, ${longitude}`,
    url: `https://www.openstreetmap.org/?mlat=${latitude}&mlon=${longitude}&zoom=16`,
  };
}
