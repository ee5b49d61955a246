import { textOf } from "./format.ts";
import { Poll } from "./Poll.tsx";
import type { PollResult } from "./types.ts";

/** A card as members see it, but without links. Only an app knows how to draw its own types, so those show their fields. */
export function MessageCard({ card, votes }: { card: Record<string, unknown>; votes?: PollResult }) {
  const { type, ...fields } = card;
  switch (type) {
    case "poll":
      return <Poll card={card} votes={votes} />;
    case "link":
      return (
        <div class="message-card">
          <p class="soft">Link preview</p>
          {textOf(card.image) && <img src={`data:image/jpeg;base64,${textOf(card.image)}`} alt="Preview" />}
          <p class="text strong" dir="auto">
            {textOf(card.title)}
          </p>
          <p class="text" dir="auto">
            {textOf(card.description)}
          </p>
          <p class="text soft">{textOf(card.url)}</p>
        </div>
      );
    case "location":
      return (
        <div class="message-card">
          <p class="soft">Location</p>
          <p class="text strong" dir="auto">
            {textOf(card.name)}
          </p>
          <p class="text" dir="auto">
            {textOf(card.address)}
          </p>
          <p class="soft">{`${textOf(card.latitude)}, ${textOf(card.longitude)}`}</p>
        </div>
      );
    default:
      return (
        <div class="message-card">
          <p class="soft">Card {textOf(type)}</p>
          {Object.entries(fields).map(([name, value]) => (
            <p key={name} class="text">
              <bdi class="strong">{name}</bdi>: <bdi>{textOf(value)}</bdi>
            </p>
          ))}
        </div>
      );
  }
}
