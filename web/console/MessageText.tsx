import { contentOf } from "./format.ts";
import type { Content } from "./types.ts";

/** A message as plain text. Links are not clickable, and nothing that it names is loaded. */
export function MessageText({ message }: { message: Content }) {
  const { text, note } = contentOf(message);
  return (
    <>
      {note && <span class="tag">{note}</span>}
      {text && (
        <p class="text" dir="auto">
          {text}
        </p>
      )}
      {message.card && (
        <p class="text">
          <span class="tag">Card</span> <code>{JSON.stringify(message.card)}</code>
        </p>
      )}
    </>
  );
}
