import { createContext, useContext, type ComponentType, type ReactNode } from "react";
import type { Card, Message } from "@parleychat/client";
import type { Components, SlotProps } from "./slots.ts";
import { Boundary } from "./Boundary.ts";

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

/** Returns the app's renderer for a card, if it has one. */
export function useCardRenderer({ type }: Card): ComponentType<CardProps> | undefined {
  const cards = useContext(CardsContext) ?? {};
  return Object.hasOwn(cards, type) ? cards[type] : undefined;
}

type Props = { [Name in keyof Components]-?: { part: Name } & SlotProps<Name> }[keyof Components];

const contents = { display: "contents" };

/** The names of the filled slots around an element, outermost first. */
export const EnclosingSlots = createContext<readonly string[]>([]);

/** Part renders the app's replacement, or else its children. */
export function Part({ part, children, ...props }: Props) {
  const Replacement = useContext(ComponentsContext)?.[part] as ComponentType<{ children: ReactNode }> | undefined;
  return Replacement ? (
    <Replaced by={Replacement} slot={part} props={props}>
      {children}
    </Replaced>
  ) : (
    <>{children}</>
  );
}

interface ReplacedProps<P> {
  by: ComponentType<P>;
  slot?: string;
  props: Omit<P, "children">;
  children: ReactNode;
}

/** Replaced renders an app's component around built-in children, and only the children if it throws. */
export function Replaced<P>({ by, slot = "card", props, children }: ReplacedProps<P>) {
  const enclosing = useContext(EnclosingSlots);
  if (enclosing.includes(slot)) return <>{children}</>; // the slot renders the exported part that it replaces
  const Replacement = by as ComponentType<{ children: ReactNode }>;
  const { message, conversation, name } = props as Record<string, unknown>;
  return (
    <Boundary subject={message ?? conversation ?? name} fallback={children}>
      <EnclosingSlots.Provider value={[...enclosing, slot]}>
        <span className={`parley-part${enclosing.length + 1}`} style={contents}>
          <Replacement {...props}>
            <BuiltIn>{children}</BuiltIn>
          </Replacement>
        </span>
      </EnclosingSlots.Provider>
    </Boundary>
  );
}

/** BuiltIn makes the style sheet apply again inside a slot. scope-css.mjs pairs its class with the slot's by their depth. */
export function BuiltIn({ children }: { children: ReactNode }) {
  return (
    <span className={`parley-default${useContext(EnclosingSlots).length}`} style={contents}>
      {children}
    </span>
  );
}
