import type { ConversationId } from "./api.js";
import { fromHex, toHex } from "./wire/bytes.js";

/** Returns an ID as the SDK spells it: lower case, without the hyphens of a UUID. */
export const plainId = (id: string): string => String(id).replaceAll("-", "").toLowerCase();

/** Whether an ID is that of a direct conversation, which is a UUID of version 8. */
export const isDirect = (id: ConversationId): boolean => id[12] === "8";

/** Formats 32 hex digits as a UUID. */
export const uuidOf = (hex: string): string => hex.replace(/(.{8})(.{4})(.{4})(.{4})/, "$1-$2-$3-$4-");

/** Returns a conversation, device or media ID as events spell it: 32 lower-case hex digits. Accepts the backend's UUID too. */
export const normalizeId: (id: string) => string = plainId;

/** Reports whether two conversation, device or media IDs are the same, in either spelling. User IDs are compared with `===`. */
export const sameId = (a: string, b: string): boolean => plainId(a) === plainId(b);

/** Returns a conversation, device or media ID as the REST API and webhooks spell it: a lower-case UUID. */
export const toUuid = (id: string): string => uuidOf(plainId(id));

/** Returns the globally unique ID of a message, the same UUID as `message_id` in the REST API. */
export function messageIdOf(conversation: ConversationId, seq: number): string {
  // The sequence is XORed into the last seven bytes, big-endian. The UUID has version 8.
  const id = fromHex(plainId(conversation));
  for (let i = 15; i > 8; i--, seq /= 256) id[i]! ^= seq % 256;
  id[6] = (id[6]! & 0x0f) | 0x80;
  id[8] = (id[8]! & 0x3f) | 0x80;
  return uuidOf(toHex(id));
}
