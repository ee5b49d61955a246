// What gets the user's attention. The SDK counts what waits; this adds mutes, which end by the clock, and the archive.
import type { Client, Conversation, Message, UserId } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { mutedNow } from "./mute.ts";
import { unreadIn } from "./thread.ts";

/** Returns the number of unread messages and thread replies. */
export const totalUnread = (c: Conversation): number => c.totalUnread ?? c.unread;

/** Reports whether the list shows a conversation as unread. */
export const isUnread = (c: Conversation): boolean => totalUnread(c) > 0 || c.markedUnread;

const onlyMentions = (c: Conversation): boolean => c.archived || !!mutedNow(c);

/** Returns how many of the unread messages call for attention. The conversation's notification stays while there are any. */
export const alerts = (c: Conversation): number => (onlyMentions(c) ? c.mentions : totalUnread(c));

/** Returns a conversation's share of the number on the icon, in the tab's title and on a launcher. */
export const badgeOf = (c: Conversation): number => (c.left || c.archived ? 0 : alerts(c) || Number(c.markedUnread && !mutedNow(c)));

/** Reports whether a notification is obsolete. A push can be ahead of what this device has synced. */
export const attendedTo = (c: Conversation, seq: number): boolean => c.left || (alerts(c) === 0 && seq <= c.last);

/** Reports whether another user's message is unread: in its thread if it is only there, and otherwise in the timeline. */
export function waits(c: Conversation, m: Message): boolean {
  if (!m.threadOnly) return m.seq > c.read;
  const thread = unreadIn(c, m.thread!);
  return !!thread && thread.first <= m.seq && m.seq <= thread.last;
}

/** Reports whether a room's follower wrote a message. */
export const fromAudience = (c: Conversation | undefined, m: Message): boolean => isRoom(c) && !m.fromStaff && !m.notice;

/** Reports whether a message that waits also gets a notification. */
export const notifies = (c: Conversation, m: Message, user: UserId): boolean =>
  !m.silent &&
  !m.failed &&
  !m.deleted &&
  !(m.card?.type === "call" && m.card.follows) &&
  !fromAudience(c, m) &&
  (!onlyMentions(c) || !!m.mentionsEveryone || m.mentions.includes(user));

/** Returns the users whose messages never call for attention. */
export const blockedUsers = (client: Client): UserId[] => client.conversations().flatMap((c) => (c.blocked && c.peer?.user) || []);
