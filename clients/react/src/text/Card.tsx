import { Component, useContext, type ReactNode } from "react";
import type { Message } from "@parleychat/client";
import type { Person } from "../state/live.ts";
import { CardsContext, Replaced } from "../ui/parts.tsx";
import { Location, locationOf } from "./Location.tsx";
import { Text } from "./Text.tsx";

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
  const cards = useContext(CardsContext) ?? {};
  const card = message.card!;
  const renderer = Object.hasOwn(cards, card.type) ? cards[card.type] : undefined;
  const place = locationOf(card);
  const plain = (
    <Text text={text} mentions={mentions}>
      {children}
    </Text>
  );
  if (card.type === "location" ? !place : !renderer) return plain;
  const builtIn = (
    <>
      {place && <Location place={place} />}
      {text !== place?.text && <Text text={text} mentions={mentions} />}
    </>
  );
  return (
    <Boundary message={message} fallback={plain}>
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
    </Boundary>
  );
}

interface BoundaryProps {
  message: Message;
  fallback: ReactNode;
  children: ReactNode;
}

/** Any member can send any card, so one that makes a renderer throw must not break the page. A changed message is tried again. */
class Boundary extends Component<BoundaryProps, { failed: boolean }> {
  override state = { failed: false };

  override componentDidUpdate(before: BoundaryProps, { failed }: { failed: boolean }): void {
    if (failed && before.message !== this.props.message) this.setState({ failed: false });
  }

  override render() {
    return this.state.failed ? this.props.fallback : this.props.children;
  }
}

// As a static method, it would need `override` with Preact's types and must not have it with React's.
Object.assign(Boundary, { getDerivedStateFromError: () => ({ failed: true }) });
