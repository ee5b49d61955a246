import { createContext, useContext, type ComponentProps, type ComponentType, type ReactNode } from "react";
import type { Card, Conversation, Message } from "@parleychat/client";

/** The parts that an app can replace. Each gets the built-in part as `children`, to render or omit. */
export interface Components {
  /** The picture of a user or a group. `id` is the user's or the conversation's, and `picture` a URL or "". */
  Avatar?: ComponentType<{ id: string; name: string; picture: string; children: ReactNode }>;
  /** The input below the messages, or the notice that the user cannot write. */
  Composer?: ComponentType<{ conversation: Conversation; children: ReactNode }>;
  /** The content of a row's button in the conversation list. Rows are 72 pixels high. */
  ConversationRow?: ComponentType<{ conversation: Conversation; children: ReactNode }>;
  /** The bar above the messages. */
  Header?: ComponentType<{ conversation: Conversation; children: ReactNode }>;
  /** A message that the server has stored, other than a system message. */
  Message?: ComponentType<{ message: Message; conversation: Conversation; children: ReactNode }>;
}

export const ComponentsContext = createContext<Components | undefined>(undefined);

/** The props of a card's renderer. Any member can send any card, so check `message.notice` or `message.from` before trusting one. */
export interface CardProps {
  card: Card;
  message: Message;
  /** What is shown without the renderer, to render or omit. */
  children: ReactNode;
}

/** A renderer for each type of card. */
export type Cards = Readonly<Record<string, ComponentType<CardProps>>>;

export const CardsContext = createContext<Cards | undefined>(undefined);

type Props = { [Name in keyof Components]-?: { part: Name } & ComponentProps<NonNullable<Components[Name]>> }[keyof Components];

const contents = { display: "contents" };

/** Part renders the app's replacement, or else its children. */
export function Part({ part, children, ...props }: Props) {
  const Replacement = useContext(ComponentsContext)?.[part] as ComponentType<{ children: ReactNode }> | undefined;
  return Replacement ? (
    <Replaced by={Replacement} props={props}>
      {children}
    </Replaced>
  ) : (
    <>{children}</>
  );
}

/** Replaced renders an app's component around built-in children. The two classes tell the style sheet whose elements these are. */
export function Replaced<P>({ by, props, children }: { by: ComponentType<P>; props: Omit<P, "children">; children: ReactNode }) {
  const Replacement = by as ComponentType<{ children: ReactNode }>;
  return (
    <span className="parley-part" style={contents}>
      <Replacement {...props}>
        <span className="parley-default" style={contents}>
          {children}
        </span>
      </Replacement>
    </span>
  );
}
