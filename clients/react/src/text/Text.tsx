import { Fragment, useContext, useState, type ReactNode } from "react";
import { highlighted, Matches } from "./highlight.tsx";
import { t } from "../base/i18n.ts";
import type { Person } from "../state/live.ts";
import { parse, type Span } from "./markup.ts";

const long = 1600; // characters; what is longer is folded, so that it costs nothing to scroll by

interface Props {
  text: string;
  mentions?: readonly Person[];
  unfolded?: boolean; // also after it is no longer set
  children?: ReactNode;
}

/** Text shows what somebody wrote, as text: with formatting, links and
 * mentions; nothing else does anything. Its children, the time, stand at the end of the last line. */
export function Text({ text, mentions = [], unfolded = false, children }: Props) {
  const [whole, setWhole] = useState(unfolded);
  const matches = useContext(Matches);
  const folded = !whole && text.length > long + 400 && !matches.some((match) => text.includes(match));
  return (
    <p className="body" dir="auto">
      {rendered(parse(folded ? cut(text) : text, mentions), matches)}
      {folded && (
        <>
          …{" "}
          <button className="more" onClick={() => setWhole(true)}>
            {t("Read more")}
          </button>
        </>
      )}
      {children}
    </p>
  );
}

function rendered(spans: readonly Span[], matches: readonly string[]): ReactNode {
  return spans.map((span, i) => {
    if (typeof span === "string") return <Fragment key={i}>{highlighted(span, matches)}</Fragment>;
    switch (span.type) {
      case "link":
        return (
          <a key={i} href={span.href} target="_blank" rel="noopener noreferrer nofollow">
            {highlighted(span.text, matches)}
          </a>
        );
      case "mention":
        return (
          <b key={i} className="mention">
            {span.text}
          </b>
        );
      case "code":
      case "block":
        return (
          <code key={i} className={`code-${span.type === "block" ? "block" : "inline"}`} dir="auto">
            {highlighted(span.text, matches)}
          </code>
        );
      default:
        return <span.type key={i}>{rendered(span.children, matches)}</span.type>;
    }
  });
}

/** cut ends a text near the limit, between two words and never inside a character. */
function cut(text: string): string {
  const head = text.slice(0, long);
  const space = head.lastIndexOf(" ");
  return (space > long - 200 ? head.slice(0, space) : head).replace(/[\ud800-\udbff]$/, "");
}
