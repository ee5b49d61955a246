import type { Item, Message } from "@parleychat/client";

/** Applies the items of an "amended" event to some messages: replaces the changed ones, and drops those that are gone. */
export function amended(messages: readonly Message[], items: readonly Item[]): Message[] {
  return messages.flatMap((m) => {
    const now = items.find((i) => (i.type === "message" ? i.seq === m.seq : i.from <= m.seq && m.seq <= i.to)) ?? m;
    return now.type === "message" && (m.deleted || !now.deleted) ? [now] : [];
  });
}
