// A mention is an @ and a name in the text. The message carries the user IDs separately, so the server does not look for names.
import { lengthAt, preceding, unspaced } from "./characters.js";
import type { Inline, Mentionable } from "./tree.js";

/** Returns the mention that starts with the @ at an index, if there is one. */
export type MentionFinder = (text: string, at: number) => Extract<Inline, { type: "mention" }> | undefined;

const wordOrDomain = /[\p{L}\p{N}\p{M}]|_{1,8}[\p{L}\p{N}]|[-.+][\p{Lu}\p{Ll}\p{N}]/uy;

const afterWord = (text: string, at: number) => /[\p{L}\p{N}]$/u.test(preceding(text, at)) && !unspaced.test(text[at - 1]!);
/** Reports whether a name that ends here is only the start of a longer word, a user name or a domain. */
const continues = (text: string, at: number) => lengthAt(wordOrDomain, text, at) > 0 && !unspaced.test(text[at]!);

/** Of two names that start alike the longer one counts, and of two equal ones the user ID. */
export function mentionFinder(people: readonly Mentionable[] = []): MentionFinder {
  const names = [...people.map(({ user }) => ({ user, name: user })), ...people]
    .filter(({ name }) => name)
    .map(({ user, name }) => ({ user, length: name.length, lower: name.toLowerCase(), first: name[0]!.toLowerCase() }))
    .sort((a, b) => b.length - a.length);
  return (text, at) => {
    if (afterWord(text, at)) return undefined;
    const from = at + 1;
    const next = text[from]?.toLowerCase();
    const found = names.find(
      ({ first, length, lower }) =>
        first === next && text.slice(from, from + length).toLowerCase() === lower && !continues(text, from + length),
    );
    return found && { type: "mention", user: found.user, text: text.slice(at, from + found.length) };
  };
}

/** Splits a string at its mentions. */
export function withMentions(text: string, mentionAt: MentionFinder): Inline[] {
  const pieces: Inline[] = [];
  let done = 0;
  for (let at = text.indexOf("@"); at >= 0; at = text.indexOf("@", Math.max(at + 1, done))) {
    const mention = mentionAt(text, at);
    if (!mention) continue;
    pieces.push(text.slice(done, at), mention);
    done = at + mention.text.length;
  }
  return [...pieces, text.slice(done)].filter(Boolean);
}
