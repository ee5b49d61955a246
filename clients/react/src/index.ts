// "@parleychat/react": the components, and everything in hooks.ts. docs/sdk/react.md is the manual.
export * from "./hooks.ts";
export type { CardProps, Cards, Components } from "./ui/parts.tsx";
export { Chat, ConversationList, type ChatProps } from "./public/Chat.tsx";
export {
  Composer,
  ConversationView,
  MessageList,
  type ComposerProps,
  type ConversationViewProps,
  type MessageListProps,
} from "./public/ConversationView.tsx";
export type { Theme } from "./public/ParleyProvider.tsx";
export type { StyleProps } from "./public/Root.tsx";
export { SupportWidget, type SupportWidgetProps } from "./public/SupportWidget.tsx";
