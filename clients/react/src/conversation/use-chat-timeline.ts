import { useEffect, useRef, useState } from "react";
import type { Conversation } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { inputKey } from "../base/thread.ts";
import { useLive } from "../state/live.ts";
import type { UseConversationOptions } from "../state/timeline.ts";
import { useTimeline } from "../state/use-conversation.ts";

const halfScreen = 12; // messages; a kept place is at the top of the view

/**
 * Opens a conversation or a thread. `unread` is its first unread message. `visible` reports whether the user can see the list.
 * Without `load`, the caller loads the first page.
 */
export function useChatTimeline(conversation: Conversation, view: UseConversationOptions, visible: () => boolean, load = true) {
  const { id } = conversation;
  const live = useLive("connection");
  const [unread, setUnread] = useState<number | undefined>(undefined);
  const isVisible = useRef(visible);
  isVisible.current = visible;
  const timeline = useTimeline(
    id,
    (opened) => {
      const c = live.client.conversation(id);
      if (isRoom(c)) return load && opened.open(); // at the newest message
      const { first, count } = opened.unread;
      const mayBeFarUp = count > 15 || c?.firstUnseen || (!view.thread && count !== c?.unread);
      setUnread(first);
      const place = c && live.places.get(inputKey(id, view.thread));
      opened.trackMissed(() => isVisible.current(), setUnread);
      if (load && !place) opened.missed = first;
      if (load) void opened.open(place ? Math.min(place.seq + halfScreen, c.last) : mayBeFarUp ? first : undefined);
    },
    view,
  );
  const input = inputKey(id, view.thread);
  // Leaving the chat cancels an edit, unless the user has typed in it.
  useEffect(
    () => () => {
      if (!live.keptEdit(input)) live.edit(input, null);
    },
    [live, input],
  );

  // If the user has hidden all of a thread's messages, no row can come into view to mark it as read.
  const emptyThread = timeline?.loaded && !timeline.partial && timeline.items.length === 0 && view.thread;
  useEffect(() => {
    if (emptyThread) live.client.markThreadRead(id, emptyThread).catch(() => undefined);
  }, [live, id, emptyThread]);

  // A group needs its members for names, mentions and ticks.
  const group = conversation.kind === "group" && !conversation.left;
  const online = live.client.connection.status === "online";
  useEffect(() => {
    if (group && online) live.client.members(id).catch(() => undefined);
  }, [live, id, group, online]);

  // Opening removes "marked as unread". A mark that is set while the conversation is open stays.
  const marked = useRef(conversation.markedUnread && !view.thread);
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
