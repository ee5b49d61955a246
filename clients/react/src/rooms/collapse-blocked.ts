import type { Item } from "@parleychat/client";
import type { Live } from "../state/live.ts";

const floodSize = 50;

/**
 * Keeps only the newest of each sender's blocked or deleted messages in a room. If `flooded` is set, the list must load older pages
 * only on request: they might never fill it.
 */
export function collapseBlocked(items: readonly Item[], live: Live): { shown: Item[]; flooded: boolean } {
  const senders = items.map((i) => i.type === "message" && i.kind !== "system" && (live.hides(i) || live.nameless(i)) && i.from);
  const shown = items.filter((_, n) => !senders[n] || !senders.includes(senders[n], n + 1));
  return { shown, flooded: items.length - shown.length >= floodSize };
}
