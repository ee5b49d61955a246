import { useEffect, useState } from "react";
import type { ConversationId, Events, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { mutedNow } from "../base/mute.ts";
import { loadPlainMarkdown } from "../text/plain.ts";
import { summary } from "../text/summary.ts";
import { useLive } from "../state/live.ts";

const unfinishedMax = 1_000;

/** Notify shows a system notification for a message that arrived while the page was hidden. */
export type Notify = (conversation: ConversationId, seq: number, title: string, line: string) => void;

/** Announcer reads the open conversation's new messages to screen readers, and calls `notify` while the page is hidden. */
export function Announcer({ open, notify }: { open: ConversationId | null; notify?: Notify | undefined }) {
  const live = useLive();
  const [said, say] = useState("");
  const [unfinished] = useState(() => new Set<string>()); // streamed replies, which are announced when they end
  useEffect(
    () =>
      live.client.on("amended", ({ id, items }) => {
        announce({ id, items: items.filter((i) => i.type === "message" && !i.streaming && unfinished.delete(`${id} ${i.seq}`)) });
      }),
    [live, open],
  );
  useEffect(() => live.client.on("messages", announce), [live, open]);

  function announce(e: Pick<Events["messages"], "id" | "items">): void {
    for (const i of e.items) if (i.type === "message" && i.streaming && unfinished.size < unfinishedMax) unfinished.add(`${e.id} ${i.seq}`);
    const fresh = e.items.filter(
      (i): i is Message => i.type === "message" && !i.own && i.kind !== "system" && i.unreadable !== "history" && !i.streaming,
    );
    // A notification cannot be drawn again, so it waits for the parser.
    if (fresh.some((m) => m.markdown)) void loadPlainMarkdown().then(() => announceFresh(e, fresh));
    else announceFresh(e, fresh);
  }

  function announceFresh(e: { id: ConversationId }, fresh: Message[]): void {
    const last = fresh[fresh.length - 1];
    const c = live.client.conversation(e.id);
    if (!last || !c) return;
    const lineOf = (m: Message) => `${live.name(m.from)}: ${summary(m, live)}`;
    const line = lineOf(last);
    if (e.id === open && !document.hidden && live.client.connection.status === "online")
      say(fresh.length > 1 ? `${t("{count} new message.|{count} new messages.", { count: fresh.length })} ${line}` : line);
    const mentioned = fresh.some((m) => !m.silent && (m.mentionsEveryone || m.mentions.includes(live.client.user)));
    const loud = fresh.findLast((m) => !m.silent && !m.failed);
    if (!loud) return;
    // Also while catching up: the server sends no push for a message that this page has received.
    const due = document.hidden && live.client.leader && loud.seq > c.read && !loud.deleted && (mentioned || !mutedNow(c));
    if (due) notify?.(e.id, loud.seq, live.face(c).name, lineOf(loud));
  }

  return (
    <div className="hidden-text" role="log" aria-live="polite" aria-label={t("New messages")}>
      {said}
    </div>
  );
}
