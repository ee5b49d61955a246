import { useEffect, useRef, useState } from "react";
import type { ConversationId, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { lineOf, useArrivals } from "./use-arrivals.ts";
import { notifies, waits } from "../base/waiting.ts";
import { useFeatures } from "../state/features.ts";
import { playTone } from "./tone.ts";

const repliesMax = 50;

/** Notify shows a system notification for a message that arrived while the page was hidden. */
export type Notify = (conversation: ConversationId, seq: number, title: string, line: string, thread?: number) => void;

/** Announcer reads the open conversation's new messages to screen readers, plays the tone, and calls `notify` in a hidden page. */
export function Announcer({ open, notify }: { open: ConversationId | null; notify?: Notify | undefined }) {
  const live = useLive();
  const offers = useFeatures();
  const [said, say] = useState("");

  // A thread-only reply notifies only those for whom the server counts it, and that count can arrive after the reply.
  const replies = useRef<readonly Message[]>([]);
  function notifyOf(id: ConversationId, fresh: readonly Message[]): void {
    const c = live.client.conversation(id);
    if (!c) return;
    const all = [...replies.current, ...fresh];
    const due = all.filter((m) => m.conversation === id && waits(c, m));
    replies.current = all.filter((m) => m.threadOnly && !due.includes(m)).slice(-repliesMax);
    const loud = due.findLast((m) => notifies(c, m, live.client.user));
    const seen = id === open && !document.hidden && document.hasFocus();
    if (loud && offers("sound") && live.client.connection.status === "online") void playTone(live.client.device, seen);
    if (!loud || !document.hidden || !live.client.leader) return;
    notify?.(id, loud.seq, live.face(c).name, lineOf(loud, live), loud.threadOnly ? loud.thread : undefined);
  }
  useEffect(() => live.client.on("conversation", (e) => notifyOf(e.id, [])), [live, notify, open, offers("sound")]);

  useArrivals((id, fresh, text) => {
    // Also while catching up: the server sends no push for a message that this page has received.
    notifyOf(id, fresh);
    if (!document.hidden && id === open && live.client.connection.status === "online") say(text);
  });

  return (
    <div className="hidden-text" role="log" aria-live="polite" aria-label={t("New messages")}>
      {said}
    </div>
  );
}
