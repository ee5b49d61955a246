import { useContext, useState, type ReactNode } from "react";
import { highlighted, Matches } from "./highlight.tsx";
import { t } from "./i18n.ts";
import { linked } from "./links.ts";
import type { Person } from "./live.ts";
import { marked } from "./mentions.ts";

const long = 1600; // characters; what is longer is folded, so that it costs nothing to scroll by

interface Props {
  text: string;
  mentions?: readonly Person[];
  unfolded?: boolean; // also after it is no longer set
  children?: ReactNode;
}

/** Text shows what somebody wrote, as text: links can be followed, who is mentioned stands
 * out, nothing else does anything. Its children, the time, stand at the end of the last line. */
export function Text({ text, mentions = [], unfolded = false, children }: Props) {
  const [whole, setWhole] = useState(unfolded);
  const matches = useContext(Matches);
  const folded = !whole && text.length > long + 400 && !matches.some((match) => text.includes(match));
  return (
    <p className="body" dir="auto">
      {linked(folded ? cut(text) : text).map((p, i) =>
        typeof p === "string" ? withMentions(p, mentions, matches) : <a key={i} href={p.href} target="_blank" rel="noopener noreferrer nofollow">{highlighted(p.text, matches)}</a>)}
      {folded && <>… <button className="more" onClick={() => setWhole(true)}>{t("Read more")}</button></>}
      {children}
    </p>
  );
}

function withMentions(text: string, people: readonly Person[], matches: readonly string[]): ReactNode {
  if (people.length === 0) return highlighted(text, matches);
  return marked(text, people).map((p, i) => (typeof p === "string" ? highlighted(p, matches) : <b key={i} className="mention">{p.text}</b>));
}

/** cut ends a text near the limit, between two words and never inside a character. */
function cut(text: string): string {
  const head = text.slice(0, long);
  const space = head.lastIndexOf(" ");
  return (space > long - 200 ? head.slice(0, space) : head).replace(/[\ud800-\udbff]$/, "");
}
