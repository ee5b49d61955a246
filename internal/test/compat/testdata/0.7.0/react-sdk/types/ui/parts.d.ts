import { type ComponentType, type ReactNode } from "react";
import type { Card, Message } from "@parleychat/client";
import type { Components, SlotProps } from "./slots.ts";
export declare const ComponentsContext: import("react").Context<Components | undefined>;
export interface CardProps {
    card: Card;
    message: Message;
    children: ReactNode;
}
export type Cards = Readonly<Record<string, ComponentType<CardProps>>>;
export declare const CardsContext: import("react").Context<Readonly<Record<string, ComponentType<CardProps>>> | undefined>;
export declare function useCardRenderer({ type }: Card): ComponentType<CardProps> | undefined;
type Props = {
    [Name in keyof Components]-?: {
        part: Name;
    } & SlotProps<Name>;
}[keyof Components];
export declare const EnclosingSlots: import("react").Context<readonly string[]>;
export declare function Part({ part, children, ...props }: Props): import("react").JSX.Element;
interface ReplacedProps<P> {
    by: ComponentType<P>;
    slot?: string;
    props: Omit<P, "children">;
    children: ReactNode;
}
export declare function Replaced<P>({ by, slot, props, children }: ReplacedProps<P>): import("react").JSX.Element;
export declare function BuiltIn({ children }: {
    children: ReactNode;
}): import("react").JSX.Element;
export {};
