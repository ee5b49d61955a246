import type { Conversation, Presence } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { seenTime, sizeText, untilTime } from "../base/format.ts";
import { formatList, t } from "../base/i18n.ts";
import { onlyAdminsSend, peerErased } from "../base/may.ts";
import { peopleIn } from "../people/people.ts";
import type { Live } from "../state/live.ts";

/** Returns the line below a conversation's title: its members, or the peer's presence. */
export function statusText(c: Conversation, p: Presence | undefined, live: Live): string {
  if (c.kind === "channel") return c.left || !c.size ? "" : sizeText(c.kind, c.size);
  if (c.kind === "group") {
    if (c.left) return "";
    if (!c.members) return c.backendOwned ? "" : t("Group");
    const names = peopleIn(c)!
      .map((m) => live.name(m.user))
      .slice(0, 30);
    if (names.length === 0 && c.backendOwned) return "";
    return formatList([...names, t("you")], true);
  }
  if (!p || p.hidden) return "";
  if (p.online) return t("online");
  return p.lastSeen ? seenTime(p.lastSeen.getTime()) : "";
}

/** Reports whether it is the token that keeps the user from writing. */
export const needsSignIn = (c: Conversation, live: Live): boolean =>
  !!live.lastOnline?.readOnly && !c.left && !c.controls?.frozen && !onlyAdminsSend(c);

/** Says why the user cannot write in a conversation. */
export function closedText(c: Conversation, live: Live): string {
  if (c.left && c.removed) return t("You were removed or banned from this channel.");
  if (c.left && c.kind === "channel") return t("You are no longer a member of this channel.");
  if (c.left) return c.backendOwned ? t("You are no longer a member of this chat.") : t("You are no longer a member of this group.");
  if (peerErased(c)) return t("This account was deleted.");
  if (c.blocked && c.peer) return t("You have blocked {name}.", { name: live.name(c.peer.user) });
  if (c.controls?.frozenByBackend) return isRoom(c) ? t("This room is closed.") : t("This conversation is closed. You can still read it.");
  if (c.controls?.frozen) return t("An admin has frozen this conversation.");
  if (c.silencedUntil) return t("You are silenced until {time}.", { time: untilTime(c.silencedUntil.getTime()) });
  if (needsSignIn(c, live)) return t("You can only read until you sign in.");
  if (isRoom(c) && c.controls?.joinedBefore) return t("For now, only people who joined earlier can write.");
  return onlyAdminsSend(c) ? t("Only admins can send messages.") : t("You don’t have permission to send messages here.");
}
