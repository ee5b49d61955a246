import type { Message } from "@parleychat/client";
import { formatList, t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { quick } from "./emoji.ts";

const shownMax = 6;

/** Returns the reactions to show below a message, and the count of the others. */
export const shownReactions = ({ reactions }: Message) => ({
  shown: reactions.slice(0, shownMax),
  more: reactions.slice(shownMax).reduce((sum, r) => sum + r.count, 0),
});

/** Names those who reacted, the user first. */
export function whoReacted(r: Message["reactions"][number], live: Live): string {
  const others = r.users.filter((u) => u !== live.client.user).map((u) => live.name(u));
  const names = [...(r.mine ? [t("You")] : []), ...others].slice(0, 10);
  const rest = r.count - names.length;
  if (names.length === 0) return "";
  return rest > 0 ? t("{names} and {count} more", { names: formatList(names, true), count: rest }) : formatList(names);
}

/** Describes a reaction to screen readers. */
export function reactionLabel(r: Message["reactions"][number], live: Live): string {
  const who = whoReacted(r, live);
  return `${r.emoji} ${r.count}${who && `: ${who}`}`;
}

/** Returns the reactions that a menu offers, which include the user's own. */
export function quickReactions({ reactions }: Message) {
  const own = reactions.find((r) => r.mine)?.emoji;
  const offered = own && !(quick as readonly string[]).includes(own) ? [own, ...quick.slice(0, -1)] : quick;
  return offered.map((emoji) => ({
    emoji,
    mine: emoji === own,
    label: emoji === own ? t("Remove {emoji} reaction", { emoji }) : t("React with {emoji}", { emoji }),
  }));
}
