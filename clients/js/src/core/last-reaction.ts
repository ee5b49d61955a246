import { reactionsBefore } from "../amend.js";
import type { ConversationRecord, MessageRecord } from "../store.js";

/** Updates a conversation's newest reaction after a change of one of the user's messages. Returns whether it has changed. */
export function noteReaction(r: ConversationRecord, m: MessageRecord): boolean {
  const noted = r.reaction;
  const { seq, reactions = [] } = m;
  if (noted?.seq === seq && !reactions.some(({ emoji, users }) => emoji === noted.emoji && users.includes(noted.user))) delete r.reaction;
  const before = reactionsBefore.get(m) ?? reactions;
  for (const { emoji, count, users } of reactions) {
    const known = before.find((old) => old.emoji === emoji);
    const user = users.find((other) => other && other !== m.from && !known?.users.includes(other));
    // Only the first users are listed, so a removal can also bring up a new name.
    if (user && count > (known?.count ?? 0)) r.reaction = { seq, user, emoji, last: r.last };
  }
  return r.reaction !== noted;
}
