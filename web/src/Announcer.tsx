import { useEffect, useState } from "preact/hooks";
import type { ConversationId, Message } from "@parleychat/client";
import { mutedNow } from "./mute.ts";
import { summary } from "./summary.ts";
import { setBadge } from "./tray.ts";
import { useLive } from "./live.ts";

/**
 * Announcer tells of new messages where they are not seen: screen readers hear
 * those of the open conversation, the page's title counts what is unread, and the
 * desktop shows a notification if that was asked for and the page is hidden, until it is read.
 */
export function Announcer({ open }: { open: ConversationId | null }) {
  const live = useLive("list");
  const [said, say] = useState("");
  const unread = live.client.conversations().reduce((n, c) => n + (c.left || c.archived ? 0 : mutedNow(c) ? c.mentions : c.unread || Number(c.markedUnread)), 0);

  useEffect(() => {
    document.title = unread ? `(${unread}) Parley` : "Parley";
    void setBadge(unread);
  }, [unread]);

  useEffect(() => live.client.on("messages", (e) => {
    const fresh = e.items.filter((i): i is Message => i.type === "message" && !i.own && i.kind !== "system" && i.unreadable !== "history");
    const last = fresh[fresh.length - 1];
    const c = live.client.conversation(e.id);
    if (!last || !c) return;
    const line = `${live.name(last.from)}: ${summary(last, live)}`;
    if (e.id === open && !document.hidden && live.client.connection.status === "online") say(fresh.length > 1 ? `${fresh.length} new messages. ${line}` : line);
    const mentioned = fresh.some((m) => m.mentions.includes(live.client.user));
    // Also while catching up: the server sends no push for a message that this page has received.
    const due = document.hidden && live.client.leader && last.seq > c.read && !last.deleted && (mentioned || !mutedNow(c));
    if (due) void live.notifications.show(e.id, last.seq, live.face(c).name, line);
  }), [live, open]);

  return <div class="hidden-text" role="log" aria-live="polite" aria-label="New messages">{said}</div>;
}
