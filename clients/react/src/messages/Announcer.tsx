import { useEffect, useRef, useState } from "react";
import type { ConversationId, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { mutedNow } from "../base/mute.ts";
import { useLive } from "../state/live.ts";
import { lineOf, useArrivals } from "./use-arrivals.ts";
import { unreadIn } from "../base/thread.ts";

const repliesMax = 50;

/** Notify shows a system notification for a message that arrived while the page was hidden. */
export type Notify = (conversation: ConversationId, seq: number, title: string, line: string, thread?: number) => void;

/** Announcer reads the open conversation's new messages to screen readers, and calls `notify` while the page is hidden. */
export function Announcer({ open, notify }: { open: ConversationId | null; notify?: Notify | undefined }) {
  const live = useLive();
  const [said, say] = useState("");

  // A thread-only reply notifies only those for whom the server counts it, and that count can arrive after the reply.
  const replies = useRef<readonly Message[]>([]);
  const mentionsUser = (m: Message) => m.mentionsEveryone || m.mentions.includes(live.client.user);
  function notifyOfReplies(id: ConversationId): void {
    const c = live.client.conversation(id);
    const counted = replies.current.filter((m) => m.conversation === id && m.seq === unreadIn(c, m.thread!)?.last);
    replies.current = replies.current.filter((m) => !counted.includes(m));
    const loud = c && counted.findLast((m) => mentionsUser(m) || !mutedNow(c));
    if (loud && document.hidden && live.client.leader) notify?.(id, loud.seq, live.face(c).name, lineOf(loud, live), loud.thread);
  }
  useEffect(() => live.client.on("conversation", (e) => notifyOfReplies(e.id)), [live, notify]);

  useArrivals((id, fresh, text) => {
    const c = live.client.conversation(id);
    if (!c) return;
    if (id === open && !document.hidden && live.client.connection.status === "online") say(text);
    const audible = fresh.filter((m) => !m.silent && !m.failed);
    if (document.hidden) replies.current = [...replies.current, ...audible.filter((m) => m.threadOnly && !m.deleted)].slice(-repliesMax);
    notifyOfReplies(id);
    const mentioned = fresh.some((m) => !m.silent && !m.threadOnly && mentionsUser(m));
    const loud = audible.findLast((m) => !m.threadOnly);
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
