import type { Connection, Conversation, Message, Permission, Role } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { serverNow } from "./server-time.ts";

/** rank orders the roles. */
export const rank: Record<Role, number> = { none: 0, member: 1, admin: 2, owner: 3 };

export const isAdmin = (c: Conversation): boolean => rank[c.role] >= rank.admin && !c.left;

/** Reports whether the user is in a room, and not among its staff. */
const inAudience = (c: Conversation): boolean => isRoom(c) && !isAdmin(c);

export const peerErased = (c: Conversation): boolean => c.peer?.user === "";

/** onlyAdminsSend reports whether the user would have to be an admin to write. */
export function onlyAdminsSend(c: Conversation): boolean {
  const least = c.controls?.permissions.send;
  return c.kind !== "direct" && !isAdmin(c) && (least ? least === "admin" : c.kind === "channel" || c.policy.adminsSend);
}

/** Reports whether another user can write in a conversation, as far as this device knows. */
export function mayType(c: Conversation, user: string): boolean {
  if (c.left || c.blocked || c.controls?.frozen) return false;
  const least = c.controls?.permissions.send ?? (c.policy.adminsSend ? "admin" : "member");
  const role = c.members ? (c.members.find((m) => m.user === user)?.role ?? "none") : "owner";
  return least !== "nobody" && rank[role] >= rank[least];
}

/** can reads the server's list of permissions. `otherwise` is the rule for a conversation that an older SDK has stored without one. */
const can = (c: Conversation, p: Permission, otherwise = false): boolean => !c.left && (c.may?.includes(p) ?? otherwise);

/** Without an override, these come with `send`. A state in an older store does not list them. */
const canSend = (c: Conversation, p: "thread" | "poll"): boolean => may.write(c) && (!c.controls?.permissions[p] || can(c, p));

const adminOr = (c: Conversation, policy: boolean): boolean => c.kind !== "direct" && (isAdmin(c) || (c.kind === "group" && policy));

/** Reports whether a message is younger than `window` milliseconds, by the server's clock. Without a window, every message is. */
const inTime = (m: Message, window: number | undefined): boolean => !window || serverNow() - m.at.getTime() < window;

/** may is what the page offers in a conversation. The server decides, by the same rules. */
export const may = {
  write: (c: Conversation): boolean =>
    !c.blocked && !peerErased(c) && can(c, "send", c.kind === "direct" || adminOr(c, !c.policy.adminsSend)),
  writeIn: (c: Conversation, thread: number | undefined): boolean => (thread ? canSend(c, "thread") : may.write(c)),
  poll: (c: Conversation): boolean => canSend(c, "poll") && !inAudience(c),
  deleteForMe: (c: Conversation): boolean => !inAudience(c),
  attach: (c: Conversation): boolean => may.write(c) && can(c, "attach", true),
  mentionEveryone: (c: Conversation): boolean => can(c, "mention_everyone"),
  add: (c: Conversation): boolean => can(c, "add_members", adminOr(c, c.policy.membersAdd)),
  invite: (c: Conversation): boolean => can(c, "invite", may.add(c)),
  remove: (c: Conversation): boolean => can(c, "remove_members", isAdmin(c)),
  setRoles: (c: Conversation): boolean => can(c, "set_roles", c.role === "owner"),
  // A channel's only owner may try, because the refusal says what to do first.
  leave: (c: Conversation): boolean => can(c, "leave", c.kind !== "direct") || (c.kind === "channel" && !c.controls?.permissions.leave),
  freeze: (c: Conversation): boolean => can(c, "freeze"),
  silence: (c: Conversation): boolean => can(c, "silence"),
  setSlowMode: (c: Conversation): boolean => (c.kind === "group" || isRoom(c)) && can(c, "set_slow_mode"), // staff are exempt
  describe: (c: Conversation): boolean => can(c, "describe", adminOr(c, c.policy.membersEdit)),
  time: (c: Conversation, server?: Connection): boolean =>
    !server?.cannotDelete && !peerErased(c) && can(c, "set_timer", c.kind === "direct" ? may.write(c) : may.describe(c)),
  govern: (c: Conversation): boolean => can(c, "set_policy", c.kind === "group" && isAdmin(c)),
  encrypt: (c: Conversation): boolean => (c.kind === "direct" ? may.write(c) : may.govern(c)),
  react: (c: Conversation, m: Message): boolean => can(c, "react", true) && !c.blocked && !m.deleted && !m.unreadable,
  edit: (c: Conversation, m: Message, server?: Connection): boolean =>
    m.own &&
    inTime(m, server?.editWindow) &&
    can(c, "edit", true) &&
    !m.notice &&
    (!m.card || m.card.type === "link") &&
    !m.deleted &&
    !m.unreadable &&
    !m.streaming &&
    (m.kind === "text" || m.media.length > 0),
  pin: (c: Conversation): boolean => can(c, "pin") && !c.blocked && !peerErased(c),
  closePoll: (c: Conversation, m: Message): boolean => may.react(c, m) && ((m.own && !m.notice) || (!c.encrypted && adminOr(c, false))),
  startThread: (c: Conversation, m: Message): boolean => c.kind !== "channel" && canSend(c, "thread") && !m.deleted && !m.unreadable,
  followThread: (c: Conversation): boolean => !c.left && !c.blocked,
  forward: (m: Message): boolean => !m.call && !m.deleted && !m.unreadable && !m.streaming && (m.kind === "text" || m.media.length > 0),
  deleteForEveryone: (c: Conversation, m: Message, server?: Connection): boolean =>
    !m.deleted &&
    !server?.cannotDelete &&
    ((m.own && !m.notice && can(c, "delete", true) && inTime(m, server?.deleteWindow)) || can(c, "delete_any", adminOr(c, false))),
};
