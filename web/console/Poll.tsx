import { count, date, textOf } from "./format.ts";
import type { PollResult } from "./types.ts";

/** A poll's question and options. The copy in a report has no `votes`. */
export function Poll({ card, votes }: { card: Record<string, unknown>; votes?: PollResult }) {
  const options: unknown[] = Array.isArray(card.options) ? card.options : [];
  const closes = Date.parse(textOf(card.closes));
  const closed = votes?.closed || closes <= Date.now();
  const facts = [
    card.anonymous ? "Anonymous poll" : "Poll",
    votes && count(votes.voters, "voter"),
    closed ? "Closed" : closes && `Closes ${date(textOf(card.closes))}`,
  ];
  return (
    <div class="message-card">
      <p class="soft">{facts.filter(Boolean).join(" · ")}</p>
      <p class="text strong" dir="auto">
        {textOf(card.question)}
      </p>
      {options.map((option, i) => (
        <p key={i} class="option">
          <bdi class="text">{textOf(option)}</bdi>
          {votes && <span class="soft whole">{count(votes.options?.[i]?.count ?? 0, "vote")}</span>}
        </p>
      ))}
    </div>
  );
}
