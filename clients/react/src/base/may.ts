import type { Conversation, Message, Role } from "@parleychat/client";

/** rank orders the roles. */
export const rank: Record<Role, number> = { none: 0, member: 1, admin: 2, owner: 3 };

export const isAdmin = (c: Conversation): boolean => rank[c.role] >= rank.admin && !c.left;

export const peerErased = (c: Conversation): boolean => c.peer?.user === "";

/** may is what the page offers in a conversation. The server decides, by the same rules. */
export const may = {
  write: (c: Conversation): boolean => !c.left && !c.blocked && !peerErased(c) && (c.kind === "direct" || isAdmin(c) || (c.kind === "group" && !c.policy.adminsSend)),
  add: (c: Conversation): boolean => c.kind !== "direct" && !c.left && (isAdmin(c) || (c.kind === "group" && c.policy.membersAdd)),
  describe: (c: Conversation): boolean => c.kind !== "direct" && !c.left && (isAdmin(c) || (c.kind === "group" && c.policy.membersEdit)),
  time: (c: Conversation): boolean => (c.kind === "direct" ? may.write(c) : may.describe(c)),
  govern: (c: Conversation): boolean => c.kind === "group" && isAdmin(c),
  encrypt: (c: Conversation): boolean => (c.kind === "direct" ? may.write(c) : may.govern(c)),
  react: (c: Conversation, m: Message): boolean => !c.left && !c.blocked && !m.deleted && !m.unreadable,
  edit: (c: Conversation, m: Message): boolean => m.own && !c.left && !m.deleted && !m.unreadable && !m.streaming && (m.kind === "text" || m.media.length > 0),
  forward: (m: Message): boolean => !m.deleted && !m.unreadable && !m.streaming && (m.kind === "text" || m.media.length > 0),
  deleteForEveryone: (c: Conversation, m: Message): boolean => !c.left && !m.deleted && (m.own || (c.kind !== "direct" && isAdmin(c))),
};
