import { contentOf } from "./format.ts";
import { MessageCard } from "./MessageCard.tsx";
import type { Content, PollResult } from "./types.ts";

/** A message as plain text, with its card. Links are not clickable, and nothing that it names is loaded. */
export function MessageText({ message, votes }: { message: Content; votes?: PollResult }) {
  const { text, note } = contentOf(message);
  const { card } = message;
  const paragraph = text && (
    <p class="text" dir="auto">
      {text}
    </p>
  );
  // Members see such a card in place of the text. Older apps show the text, which can say something else.
  const replaced = !note && (card?.type === "poll" || card?.type === "location");
  return (
    <>
      {note && <span class="tag">{note}</span>}
      {!replaced && paragraph}
      {card && <MessageCard card={card} votes={votes} />}
      {replaced && paragraph && (
        <details>
          <summary>Text in older apps</summary>
          {paragraph}
        </details>
      )}
    </>
  );
}
