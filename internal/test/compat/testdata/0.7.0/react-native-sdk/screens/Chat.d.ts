import type { ConversationId } from "@parleychat/client";
import { type ReactElement, type ReactNode } from "react";
import { type ConversationListProps } from "./ConversationList.tsx";
import { type ConversationViewProps } from "./ConversationView.tsx";
export interface ChatProps extends Omit<ConversationViewProps, "conversation" | "onBack" | "header">, Pick<ConversationListProps, "filter"> {
    conversation?: string | null | undefined;
    onConversationChange?: ((conversation: ConversationId | null) => void) | undefined;
    listActions?: ReactNode;
}
export declare function Chat({ conversation, onConversationChange, listActions, filter, style, ...view }: ChatProps): ReactElement;
