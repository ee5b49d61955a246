import { type ReactNode } from "react";
import type { Message } from "@parleychat/client";
import type { Person } from "../state/live.ts";
import { Replaced, useCardRenderer } from "../ui/parts.tsx";
import { Location } from "./Location.tsx";
import { Text } from "./Text.tsx";
import { locationOf } from "./place.ts";

interface Props {
  message: Message;
  /** The message's text or caption. */
  text: string;
  mentions: readonly Person[];
  /** The time. */
  children: ReactNode;
}

/** Card shows a message's card, or its text if the card is unknown or invalid. */
export function Card({ message, text, mentions, children }: Props) {
  const card = message.card!;
  const renderer = useCardRenderer(card);
  const place = locationOf(card);
  const plain = (
    <Text text={text} mentions={mentions} markdown={message.markdown}>
      {children}
    </Text>
  );
  if (card.type === "location" ? !place : !renderer) return plain;
  const builtIn = (
    <>
      {place && <Location place={place} />}
      {text !== place?.text && <Text text={text} mentions={mentions} markdown={message.markdown} />}
    </>
  );
  return (
    <>
      <div className="message-card">
        {renderer ? (
          <Replaced by={renderer} props={{ card, message }}>
            {builtIn}
          </Replaced>
        ) : (
          builtIn
        )}
      </div>
      <div className="body">{children}</div>
    </>
  );
}
