// "@parleychat/react/hooks": the provider and the hooks, which need no DOM. docs/sdk/react.md is the manual.
export type { Translations } from "./locales/index.ts";
export { ParleyProvider, useClient, useConnection, type ParleyProviderProps } from "./public/ParleyProvider.tsx";
export { useBadge } from "./list/use-badge.ts";
export { useComposer, type ComposerState, type UseComposerOptions } from "./composer/use-composer.ts";
export { useConversation, type ConversationState } from "./state/use-conversation.ts";
export { useConversations, type ConversationsState, type UseConversationsOptions } from "./list/use-conversations.ts";
export type { UseConversationOptions } from "./state/timeline.ts";
export type { ComposerLink } from "./links/use-link-preview.ts";
export { useOpenThread } from "./state/open-thread.ts";
export { usePinnedMessages } from "./pins/use-pinned-messages.ts";
export { usePresence } from "./presence/use-presence.ts";
export { useRoom, type RoomState } from "./rooms/use-room.ts";
export { useSearch, type SearchState, type UseSearchOptions } from "./search/use-search.ts";
export { useTyping } from "./presence/use-typing.ts";
export { useUnreadThreads, type ListedThread } from "./threads/use-unread-threads.ts";
export { useUser, type User } from "./people/use-user.ts";
export type { CardProps, Cards } from "./ui/parts.tsx";
