import { normalizeId, type ConversationId } from "@parleychat/client";

/** idOf returns the SDK's spelling of a conversation's ID, or "" if it is not one. */
export function idOf(id: string | null | undefined): ConversationId {
  const plain = normalizeId(id ?? "");
  return /^[0-9a-f]{32}$/.test(plain) ? plain : "";
}
