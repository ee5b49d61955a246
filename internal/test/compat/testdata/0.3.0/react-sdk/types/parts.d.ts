import { type ComponentProps, type ComponentType, type ReactNode } from "react";
import type { Conversation, Message } from "@parleychat/client";
export interface Components {
    Avatar?: ComponentType<{
        id: string;
        name: string;
        picture: string;
        children: ReactNode;
    }>;
    Composer?: ComponentType<{
        conversation: Conversation;
        children: ReactNode;
    }>;
    ConversationRow?: ComponentType<{
        conversation: Conversation;
        children: ReactNode;
    }>;
    Header?: ComponentType<{
        conversation: Conversation;
        children: ReactNode;
    }>;
    Message?: ComponentType<{
        message: Message;
        conversation: Conversation;
        children: ReactNode;
    }>;
}
export declare const ComponentsContext: import("react").Context<Components | undefined>;
type Props = {
    [Name in keyof Components]-?: {
        part: Name;
    } & ComponentProps<NonNullable<Components[Name]>>;
}[keyof Components];
export declare function Part({ part, children, ...props }: Props): import("react").JSX.Element;
export {};
