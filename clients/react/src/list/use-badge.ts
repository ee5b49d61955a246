import { useProvided } from "../state/live.ts";
import { badgeOf } from "../base/waiting.ts";

/** Returns the number of unread messages and thread replies. Archived conversations do not count, and muted ones only with mentions. */
export function useBadge(): number {
  const all = useProvided("list")?.client.conversations() ?? [];
  return all.reduce((n, c) => n + badgeOf(c), 0);
}
