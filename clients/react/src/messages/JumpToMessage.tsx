import { useEffect } from "react";
import type { Conversation, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { blockedUsers, waits } from "../base/waiting.ts";
import { useLive } from "../state/live.ts";
import type { Timeline } from "../state/timeline.ts";
import { attempt, toast } from "../ui/Toasts.tsx";
import { firstMatch } from "./find-message.ts";

interface Props {
  conversation: Conversation;
  timeline: Timeline;
  /** Without it, the target is the timeline's first unread mention of the user. */
  seq: number | undefined;
  show: (seq: number, message: Message) => void;
  close: () => void;
}

/** JumpToMessage finds a message, shows it and closes. It renders nothing, and unmounting cancels it. */
export function JumpToMessage({ conversation: c, timeline, seq, show, close }: Props) {
  const { client } = useLive("connection");

  async function linked(to: number) {
    const { items } = await client.history(c.id, { after: to - 1, limit: 1 });
    return items.find((item): item is Message => item.type === "message" && item.seq === to);
  }

  function mention() {
    const { thread, collapseThreads } = timeline.view;
    const blocked = blockedUsers(client);
    const counts = (m: Message) => !m.own && !m.deleted && !blocked.includes(m.from) && waits(c, m);
    const inView = (m: Message) => (thread ? m.thread === thread : !collapseThreads || !m.threadOnly);
    const matches = (m: Message) => (m.mentionsEveryone || m.mentions.includes(client.user)) && counts(m) && inView(m);
    return firstMatch((query) => client.history(c.id, query), timeline.unread.first ?? c.last, matches);
  }

  // A link can be newer than what the device has synced.
  const ready = (seq ?? 0) <= c.last || client.connection.status === "online";
  useEffect(() => {
    if (!ready) return;
    let current = true;
    async function jump() {
      const found = await (seq === undefined ? mention() : linked(seq));
      if (!current) return;
      if (found) show(found.seq, found);
      else toast(t("This message isn’t available."));
    }
    void attempt(jump()).then(() => current && close());
    return () => {
      current = false;
    };
  }, [seq, ready]);
  return null;
}
