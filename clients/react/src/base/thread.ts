import type { Conversation, ConversationId, Draft, Message, Tick, UnreadThread } from "@parleychat/client";

/** A thread to show, and optionally the reply to go to. */
export interface ThreadTarget {
  readonly conversation: ConversationId;
  readonly root: number;
  readonly seq?: number | undefined;
}

/** Returns the key under which `Live` keeps an input's state. Each thread has its own input. */
export const inputKey = (id: ConversationId, thread: number | undefined): string => (thread ? `${id}/${thread}` : id);

/** Returns the thread that a message starts or belongs to. */
export const threadOf = (m: Message): ThreadTarget => ({ conversation: m.conversation, root: m.thread ?? m.seq, seq: m.thread && m.seq });

export const unreadIn = (c: Conversation | undefined, root: number): UnreadThread | undefined =>
  c?.unreadThreads?.find((entry) => entry.root === root);

/** Returns the sequence of the message to quote. A thread does not repeat its root in each reply. */
export const quotedBy = (m: Message | Draft, shownThread: number | undefined): number | undefined =>
  m.replyTo === shownThread ? undefined : m.replyTo;

/** Returns the status of the user's own message. The members' read marks pass a thread-only reply unseen. */
export function tickOf(c: Conversation, m: Message): Tick {
  const tick = c.tick(m.seq) ?? "sent";
  return tick === "read" && m.threadOnly ? "delivered" : tick;
}
