import { type ReactElement, type ReactNode } from "react";
import { type ComposerProps } from "./Composer.tsx";
import { type MessageListProps } from "./MessageList.tsx";
export interface ConversationViewProps extends MessageListProps, ComposerProps {
    onBack?: (() => void) | undefined;
    header?: ReactNode;
}
export declare function ConversationView({ conversation, onBack, header, pickFiles, style, ...list }: ConversationViewProps): ReactElement;
