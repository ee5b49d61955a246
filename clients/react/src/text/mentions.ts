import { mentionedUsers } from "@parleychat/client/text";

// Who is mentioned stands in a text as @ and his name, and with the message as his user
// name: so a text reads well everywhere, and the server need not look into it.

/** Begun is a name that is being written behind an @. */
export interface Begun {
  readonly from: number; // where the @ is
  readonly to: number;
  readonly name: string;
}

const longest = 40; // characters of a name that is still looked up

const canMentionAfter = (character = "") => mentionedUsers(`${character}@a`, [{ user: "a", name: "" }]).length > 0;

/** mentionAt is the name that is being written at a place in a text, if there is one. */
export function mentionAt(text: string, place: number): Begun | null {
  const head = text.slice(Math.max(0, place - longest), place);
  const at = head.lastIndexOf("@");
  if (at < 0 || !canMentionAfter(head[at - 1])) return null; // an address of mail
  const name = head.slice(at + 1);
  return /^\s|\n|\s$/.test(name) ? null : { from: place - name.length - 1, to: place, name };
}
