import { useState } from "react";
import type { ConversationId } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { mutedNow } from "../base/mute.ts";
import { useLive } from "../state/live.ts";
import { lineOf, useArrivals } from "./use-arrivals.ts";

/** Notify shows a system notification for a message that arrived while the page was hidden. */
export type Notify = (conversation: ConversationId, seq: number, title: string, line: string) => void;

/** Announcer reads the open conversation's new messages to screen readers, and calls `notify` while the page is hidden. */
export function Announcer({ open, notify }: { open: ConversationId | null; notify?: Notify | undefined }) {
  const live = useLive();
  const [said, say] = useState("");
  useArrivals((id, fresh, text) => {
    const c = live.client.conversation(id);
    if (!c) return;
    if (id === open && !document.hidden && live.client.connection.status === "online") say(text);
    const mentioned = fresh.some((m) => !m.silent && (m.mentionsEveryone || m.mentions.includes(live.client.user)));
    const loud = fresh.findLast((m) => !m.silent && !m.failed);
    if (!loud) return;
    // Also while catching up: the server sends no push for a message that this page has received.
    const due = document.hidden && live.client.leader && loud.seq > c.read && !loud.deleted && (mentioned || !mutedNow(c));
    if (due) notify?.(id, loud.seq, live.face(c).name, lineOf(loud, live));
  });

  return (
    <div className="hidden-text" role="log" aria-live="polite" aria-label={t("New messages")}>
      {said}
    </div>
  );
}
