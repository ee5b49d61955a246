// "@parleychat/react": the components, and everything in hooks.ts. docs/sdk/react.md is the manual.
export * from "./hooks.ts";
export { defineComponents, type Components, type MessageActions, type SlotProps } from "./ui/slots.ts";
export type { Features } from "./state/features.ts";
export {
  Avatar,
  BackButton,
  CallButtons,
  ConversationMenuButton,
  FormattedText,
  IconButton,
  MenuItem,
  MessageContent,
  MessageFooter,
  MessageTime,
  type AvatarProps,
  type IconButtonProps,
  type MenuItemProps,
} from "./public/inner-parts.tsx";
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
export { Room, type RoomProps } from "./public/Room.tsx";
export type { StyleProps } from "./public/Root.tsx";
export { SupportWidget, type SupportWidgetProps } from "./public/SupportWidget.tsx";
export { useShowMessage } from "./state/message-link.ts";
