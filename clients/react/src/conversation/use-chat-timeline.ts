import { useEffect, useRef, useState } from "react";
import type { Conversation } from "@parleychat/client";
import { useLive } from "../state/live.ts";
import { firstUnread } from "../state/timeline.ts";
import { useTimeline } from "../state/use-conversation.ts";

/** Opens a conversation for reading. `unread` is its first unread message. Without `load`, the caller loads the first page. */
export function useChatTimeline(conversation: Conversation, load = true) {
  const { id } = conversation;
  const live = useLive("connection");
  const [unread, setUnread] = useState<number | undefined>(undefined);
  const timeline = useTimeline(id, (opened) => {
    const c = live.client.conversation(id);
    const start = firstUnread(c);
    setUnread(start);
    if (load) void opened.open(start !== undefined && (c!.unread > 15 || c!.firstUnseen) ? start : undefined);
  });
  useEffect(() => () => live.edit(id, null), [live, id]);

  // A group needs its members for names, mentions and ticks.
  const group = conversation.kind === "group" && !conversation.left;
  const online = live.client.connection.status === "online";
  useEffect(() => {
    if (group && online) live.client.members(id).catch(() => undefined);
  }, [live, id, group, online]);

  // Opening removes "marked as unread". A mark that is set while the conversation is open stays.
  const marked = useRef(conversation.markedUnread);
  useEffect(() => {
    if (!marked.current || !online) return;
    live.client.markUnread(id, false).then(
      () => {
        marked.current = false;
      },
      () => undefined,
    );
  }, [live, id, online]);

  return { timeline, unread, setUnread };
}
