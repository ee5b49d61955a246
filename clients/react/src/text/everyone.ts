// Mentions of members and of everyone. "@everyone" is the same in all languages, so that each reader finds it in the text.
import type { Conversation, SendOptions } from "@parleychat/client";
import { mentionedUsers } from "@parleychat/client/text";
import { may } from "../base/may.ts";
import { mentionable } from "../people/people.ts";
import type { Live, Person } from "../state/live.ts";

type Mentions = Pick<SendOptions, "mentions" | "mentionsEveryone">;

const mentionsMax = 50;

/** Stands for all members in a list of people. No user has its ID. */
export const everyone: Person = { user: "", name: "everyone", picture: "" };

/** Returns the mentions to send with a text. */
export function mentionsFor(text: string, c: Conversation, live: Live): Mentions {
  if (c.kind === "direct") return { mentions: [] };
  const all = may.mentionEveryone(c);
  const users = mentionedUsers(text, [...(all ? [everyone] : []), ...mentionable(c, c.members, live)]);
  return { mentions: users.filter(Boolean).slice(0, mentionsMax), ...(all && users.includes(everyone.user) && { mentionsEveryone: true }) };
}

/** Returns the people to highlight in a message or draft. */
export const mentionedIn = ({ mentions = [], mentionsEveryone }: Mentions, live: Live): Person[] => [
  ...mentions.map((user) => live.person(user)),
  ...(mentionsEveryone ? [everyone] : []),
];
