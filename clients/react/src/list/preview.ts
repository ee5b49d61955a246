import type { Conversation, Kind, Message, ReceivedReaction } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { sentAt } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { writtenAt } from "../base/server-time.ts";
import { blockedUsers, totalUnread } from "../base/waiting.ts";
import { nounOf } from "../base/noun.ts";
import { typingText } from "../presence/typing-text.ts";
import { mentionable } from "../people/people.ts";
import { changesControls, withControlsExplained } from "../state/control-changes.ts";
import type { Live } from "../state/live.ts";
import { directed, directionOf } from "../text/direction.ts";
import { everyone } from "../text/everyone.ts";
import { summary } from "../text/summary.ts";
import type { Mark } from "../ui/Ticks.tsx";
import { tickOf } from "../base/thread.ts";

/** How many characters a row shows before a mention. */
const leadMax = 12;

/** What a row of the list shows of a conversation's latest activity. */
export interface Preview {
  at: number;
  text: string;
  /** Set if the text says who is typing, or is in the user's input. */
  state?: "typing" | "unsent";
  mark?: Mark;
  sender?: string;
  kind?: Kind;
  /** Set for a mention, which may take two lines: where in the text the user's name starts and ends. */
  mention?: readonly [number, number];
}

/** Returns the reaction that a row reports. */
export const reactionOf = ({ lastReaction }: Conversation, live: Live): ReceivedReaction | undefined =>
  lastReaction && !blockedUsers(live.client).includes(lastReaction.user) ? lastReaction : undefined;

/** Returns a conversation's last message, unless that is a change of settings that does not concern the user. */
const shownLast = (c: Conversation, live: Live): Message | undefined =>
  c.preview && withControlsExplained(live.client, c, [c.preview], c.last)[0];

/** Returns the message that a preview needs besides the last one. */
export const neededBy = (c: Conversation, live: Live): number | undefined =>
  reactionOf(c, live)?.seq ?? (c.preview && !shownLast(c, live) ? c.last - 1 : undefined);

/** Returns where a text mentions the user, or an empty range. */
function placeOfName(text: string, live: Live): [number, number] {
  const { user, name } = live.person(live.client.user);
  for (const word of [name, user, everyone.name]) {
    for (const { index } of text.matchAll(/@/g)) {
      const end = index + 1 + word.length;
      if (text.slice(index + 1, end).toLowerCase() === word.toLowerCase() && !/[\p{L}\p{N}]/u.test(text.charAt(end))) return [index, end];
    }
  }
  return [0, 0];
}

/** Returns a preview of a message that mentions the user. A long text starts shortly before their name. */
export function mentionPreview(m: Message, live: Live): Preview {
  const text = m.text ?? "";
  const [at] = placeOfName(text, live);
  const from = at > leadMax ? text.indexOf(" ", at - leadMax) + 1 : 0;
  const shown = summary(from > 0 ? { ...m, text: `…${text.slice(Math.min(from, at))}` } : m, live);
  return { at: sentAt(m), text: shown, sender: live.name(m.from), mention: placeOfName(shown, live) };
}

/** Opens the thread of a row's latest message if that is only there, because the timeline does not show it. */
export function openPreviewedThread({ id, preview }: Conversation, live: Live): void {
  const latest = live.client.drafts(id).at(-1) ?? (preview?.deleted ? undefined : preview);
  if (latest?.threadOnly && !live.begun(id)) live.requestThread({ conversation: id, root: latest.thread! });
}

/**
 * Returns a conversation's preview. That of the open conversation leaves out what is in its input.
 * `reacted` is the message that `neededBy` names.
 */
export function previewOf(c: Conversation, live: Live, open: boolean, reacted: Message | null | undefined = c.preview): Preview {
  const drafts = live.client.drafts(c.id);
  const draft = drafts.at(-1);
  const m = shownLast(c, live) ?? (reacted?.seq === c.last - 1 && !changesControls(c, reacted) ? reacted : undefined);
  const at = draft ? writtenAt(draft) : m ? sentAt(m) : c.active.getTime();
  const typing = live.typing(c.id);
  if (typing.length > 0) return { at, text: typingText(c, typing.slice(0, 1), live), state: "typing" };
  const unsent = open ? "" : live.begun(c.id);
  const direction = directionOf(unsent, () => mentionable(c, c.members, live));
  if (unsent) return { at, text: directed(unsent.slice(0, 120), direction), state: "unsent" };
  if (draft) return { at, text: summary(draft, live), mark: drafts.some((d) => d.status === "failed") ? "failed" : draft.status };
  if (c.call && c.call === m?.seq) return { at, text: t("Call in progress") };
  const reaction = totalUnread(c) === 0 && reactionOf(c, live);
  if (reaction) {
    const text = reacted?.seq === reaction.seq ? summary(reacted, live) : "…";
    return { at, text: t("{name} reacted {emoji} to “{text}”", { name: live.name(reaction.user), emoji: reaction.emoji, text }) };
  }
  if (!m) return { at, text: c.last === 0 ? t("No messages yet") : "\u00a0" };
  const preview: Preview = { at, text: summary(m, live, nounOf(c)) };
  if (m.kind === "system") return preview;
  if (m.own && !m.notice && !m.deleted) preview.mark = tickOf(c, m);
  if ((c.kind === "group" || isRoom(c) || m.notice) && !m.own && !live.nameless(m)) preview.sender = live.name(m.from);
  if (!m.deleted) preview.kind = m.kind;
  return preview;
}
