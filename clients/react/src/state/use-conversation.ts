import { useEffect, useMemo, useState } from "react";
import type { Conversation, ConversationId, Draft, Message } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { useConversationId } from "./use-conversation-id.ts";
import { useProvided } from "./live.ts";
import { Timeline, type UseConversationOptions } from "./timeline.ts";

/** The result of `useConversation`. Its functions never reject. */
export interface ConversationState {
  /** Undefined while it loads, and if the user is not a member. */
  readonly conversation: Conversation | undefined;
  /** Consecutive messages, oldest first. At most 200 are kept: loading at one end drops some at the other. */
  readonly messages: readonly Message[];
  /** The user's messages that follow `messages`: queued, just sent or failed. */
  readonly drafts: readonly Draft[];
  /** True until the first page has been read. */
  readonly loading: boolean;
  readonly hasOlder: boolean;
  /** While this is true, new messages are not appended. */
  readonly hasNewer: boolean;
  loadOlder(): Promise<void>;
  loadNewer(): Promise<void>;
  /** Loads the messages around a sequence number, or the newest ones. */
  jumpTo(seq?: number): Promise<void>;
  /** Marks the loaded messages as read. Call it when the user has seen them. */
  markRead(): Promise<void>;
}

const none: readonly never[] = [];

/** Returns a conversation and a range of its messages, which starts at the newest and follows new ones. */
export function useConversation(conversation: string | null | undefined, options: UseConversationOptions = {}): ConversationState {
  const { id, pending } = useConversationId(conversation);
  const live = useProvided(id);
  const timeline = useTimeline(id, (opened) => opened.open(), options);
  const items = timeline?.items;
  const messages = useMemo(() => items?.filter((i) => i.type === "message") ?? none, [items]);
  const actions = useMemo(
    () => ({
      loadOlder: async () => timeline?.older(),
      loadNewer: async () => timeline?.newer(),
      jumpTo: async (seq?: number) => timeline?.open(seq),
      markRead: async () => {
        if (timeline?.to) await timeline.markRead(timeline.to);
      },
    }),
    [timeline],
  );
  return {
    conversation: live?.client.conversation(id),
    messages,
    drafts: timeline?.drafts ?? none,
    loading: pending || (!!id && !timeline?.loaded),
    hasOlder: !!timeline?.before,
    hasNewer: !!timeline?.after,
    ...actions,
  };
}

/** Keeps a conversation's timeline, and renders when it changes. `start` reads its first page. */
export function useTimeline(
  id: ConversationId,
  start: (timeline: Timeline) => unknown,
  { thread, collapseThreads }: UseConversationOptions,
): Timeline | null {
  const live = useProvided(`room ${id}`);
  const [state, setState] = useState<{ live: unknown; timeline: Timeline } | null>(null);
  useEffect(() => {
    if (!live || !id) return;
    const changed = (pushed?: boolean) => {
      const room = isRoom(live.client.conversation(id));
      for (const { message, senderName, senderPicture } of room ? timeline.rows : none) {
        if (message?.from) live.remember({ user: message.from, name: senderName, picture: senderPicture });
      }
      if (room) live.roomItems.set(id, timeline.items);
      if (room && pushed) live.changedInRoom(`room ${id}`);
      else setState({ live, timeline });
    };
    const timeline: Timeline = new Timeline(live.client, id, changed, { thread, collapseThreads });
    const unwatch = live.watch(id);
    setState({ live, timeline });
    start(timeline);
    return () => {
      timeline.close();
      live.roomItems.delete(id);
      unwatch();
    };
  }, [live, id, thread, collapseThreads]);
  return state && state.live === live && state.timeline.id === id && state.timeline.view.thread === thread ? state.timeline : null;
}
