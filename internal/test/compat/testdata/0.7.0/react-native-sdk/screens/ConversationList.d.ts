import type { ConversationId } from "@parleychat/client";
import { type UseConversationsOptions } from "@parleychat/react/hooks";
import type { ReactElement } from "react";
import { type ViewProps } from "react-native";
export interface ConversationListProps extends UseConversationsOptions, Pick<ViewProps, "style"> {
    onConversationChange: (conversation: ConversationId) => void;
}
export declare function ConversationList({ onConversationChange, style, ...options }: ConversationListProps): ReactElement;
