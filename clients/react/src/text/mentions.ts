import type { Person } from "../state/live.ts";

// Who is mentioned stands in a text as @ and his name, and with the message as his user
// name: so a text reads well everywhere, and the server need not look into it.

/** Begun is a name that is being written behind an @. */
export interface Begun {
  readonly from: number; // where the @ is
  readonly to: number;
  readonly name: string;
}

const longest = 40; // characters of a name that is still looked up

/** mentionAt is the name that is being written at a place in a text, if there is one. */
export function mentionAt(text: string, place: number): Begun | null {
  const head = text.slice(Math.max(0, place - longest), place);
  const at = head.lastIndexOf("@");
  if (at < 0 || (at > 0 && /[\p{L}\p{N}]/u.test(head[at - 1]!))) return null; // an address of mail
  const name = head.slice(at + 1);
  return /^\s|\n|\s$/.test(name) ? null : { from: place - name.length - 1, to: place, name };
}

/** mentioned are those whose name, or user name, stands behind an @. */
export function mentioned(text: string, people: readonly Person[]): string[] {
  if (!text.includes("@")) return [];
  return [...new Set(marked(text, people).flatMap((p) => (typeof p === "string" ? [] : p.user)))];
}

export type Marked = string | { readonly user: string; readonly text: string };

/** marked splits a text into what mentions one of these people, and what does not. Of two
 * names that begin the same the longer one counts, and of two that are the same the user name. */
export function marked(text: string, people: readonly Person[]): Marked[] {
  const names = people.flatMap((p) => [{ user: p.user, name: p.name }, { user: p.user, name: p.user }])
    .filter((n) => n.name).map((n) => ({ ...n, first: n.name[0]!.toLocaleLowerCase() }))
    .sort((a, b) => b.name.length - a.name.length || Number(b.name === b.user) - Number(a.name === a.user));
  const parts: Marked[] = [];
  let end = 0;
  for (let at = text.indexOf("@"); at >= 0; at = text.indexOf("@", Math.max(at + 1, end))) {
    const rest = text.slice(at + 1, at + 201);
    const first = rest.slice(0, 1).toLocaleLowerCase();
    const found = names.find((n) => n.first === first && begins(rest, n.name));
    if (!found) continue;
    if (at > end) parts.push(text.slice(end, at));
    end = at + 1 + found.name.length;
    parts.push({ user: found.user, text: text.slice(at, end) });
  }
  if (end < text.length) parts.push(text.slice(end));
  return parts;
}

/** begins says whether a text begins with a name, and the name ends there. */
function begins(text: string, name: string): boolean {
  return text.slice(0, name.length).toLocaleLowerCase() === name.toLocaleLowerCase() && !/^[\p{L}\p{N}]/u.test(text.slice(name.length));
}
