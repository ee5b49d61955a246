import type { Card, Draft, Message } from "@parleychat/client";
import { locationOf } from "./place.ts";

/** Reports whether a message's card may go to the app's renderer. One of a built-in type must have passed that type's checks. */
export function isValid(card: Card, message: Message | Draft): boolean {
  if (card.type === "link") return !!message.link;
  if (card.type === "call") return "call" in message;
  if (card.type === "poll") return !!message.poll;
  return card.type !== "location" || !!locationOf(card);
}
