import type { Conversation, ConversationId } from "@parleychat/client";
import { type StyleProps } from "./Root.tsx";
export interface ChatProps extends StyleProps {
    conversation?: string | null | undefined;
    onConversationChange?: ((conversation: ConversationId | null) => void) | undefined;
    filter?: ((conversation: Conversation) => boolean) | undefined;
    rowHeight?: number | undefined;
}
export declare const Chat: (props: ChatProps) => import("react").JSX.Element;
export declare const ConversationList: (props: ChatProps) => import("react").JSX.Element;
