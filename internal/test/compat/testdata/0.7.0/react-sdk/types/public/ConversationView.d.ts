import { type ReactNode } from "react";
import type { ConversationId } from "@parleychat/client";
import { type StyleProps } from "./Root.tsx";
export interface MessageListProps extends StyleProps {
    conversation: string | null | undefined;
}
export interface ComposerProps extends MessageListProps {
    autoFocus?: boolean | undefined;
}
export interface ConversationViewProps extends ComposerProps {
    onConversationChange?: ((conversation: ConversationId | null) => void) | undefined;
    onBack?: (() => void) | undefined;
}
export declare const ConversationView: (props: ConversationViewProps) => import("react").JSX.Element;
export declare const MessageList: (props: MessageListProps) => import("react").JSX.Element;
export declare const Composer: (props: ComposerProps) => import("react").JSX.Element;
interface PaneProps extends Pick<ConversationViewProps, "autoFocus" | "onBack" | "onConversationChange"> {
    id: ConversationId;
    only?: "messages" | "composer";
    header?: ReactNode;
}
export declare function SinglePane({ id, only, header, autoFocus, onBack, onConversationChange }: PaneProps): import("react").JSX.Element;
export {};
