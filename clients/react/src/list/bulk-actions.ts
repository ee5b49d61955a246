import type { Client, Conversation } from "@parleychat/client";
import { totalUnread } from "../base/waiting.ts";

/** How many conversations change at once. The server queues 128 of a user's requests. */
const together = 50;

/** Changes many conversations, and stops at the first failure. */
export async function changeAll(all: readonly Conversation[], change: (c: Conversation) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < all.length; at += together) await Promise.all(all.slice(at, at + together).map(change));
}

/** A conversation's mark omits the threads that have a later reply, so those get their own. */
function markRead(client: Client, { id, last }: Conversation): Promise<unknown> {
  const continued = client.conversation(id)!.unreadThreads?.filter((thread) => thread.first <= last && last < thread.last) ?? [];
  return Promise.all([...continued.map(({ root }) => client.markThreadRead(id, root, last)), client.markRead(id, last)]);
}

/** Reads conversations up to where they end in `all`, so that later messages stay unread. */
export async function markAllRead(client: Client, all: readonly Conversation[]): Promise<void> {
  const present = all.filter((c) => client.conversation(c.id));
  await Promise.all(present.filter((c) => totalUnread(c) > 0).map((c) => markRead(client, c)));
  const marked = present.filter((c) => c.markedUnread);
  await changeAll(marked, (c) => client.markUnread(c.id, false));
}
