export type { CardProps, Cards } from "@parleychat/react/hooks";
export type { MenuItem } from "./messages/options.ts";
export type { PickedFile } from "./picked-file.ts";
export { Chat, type ChatProps } from "./screens/Chat.tsx";
export { Composer, type ComposerProps } from "./screens/Composer.tsx";
export { ConversationList, type ConversationListProps } from "./screens/ConversationList.tsx";
export { ConversationView, type ConversationViewProps } from "./screens/ConversationView.tsx";
export { MessageList, type MessageListProps } from "./screens/MessageList.tsx";
export { useColors, type Colors } from "./ui/theme.ts";
