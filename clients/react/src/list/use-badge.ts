import { useProvided } from "../state/live.ts";
import { mutedNow } from "../base/mute.ts";

/** Returns the number of unread messages. Archived conversations do not count, and muted ones only with their mentions. */
export function useBadge(): number {
  const all = useProvided("list")?.client.conversations() ?? [];
  return all.reduce((n, c) => n + (c.left || c.archived ? 0 : mutedNow(c) ? c.mentions : c.unread || Number(c.markedUnread)), 0);
}
