import type { Client, Conversation } from "@parleychat/client";
import { totalUnread } from "../base/waiting.ts";

/** How many conversations change at once. The server queues 128 of a user's requests. */
const together = 50;

/** Changes many conversations, and stops at the first failure. */
export async function changeAll(all: readonly Conversation[], change: (c: Conversation) => Promise<unknown>): Promise<void> {
  for (let at = 0; at < all.length; at += together) await Promise.all(all.slice(at, at + together).map(change));
}

/** Reads conversations up to where they end in `all`, so that later messages stay unread. */
export async function markAllRead(client: Client, all: readonly Conversation[]): Promise<void> {
  const present = all.filter((c) => client.conversation(c.id));
  await Promise.all(present.filter((c) => totalUnread(c) > 0).map((c) => client.markRead(c.id, c.last)));
  const marked = present.filter((c) => c.markedUnread);
  await changeAll(marked, (c) => client.markUnread(c.id, false));
}
