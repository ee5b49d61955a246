// "@parleychat/react/hooks": the provider and the hooks, which need no DOM. docs/sdk/react.md is the manual.
export type { Translations } from "./i18n.ts";
export { ParleyProvider, useClient, useConnection, type ParleyProviderProps } from "./public/ParleyProvider.tsx";
export { useBadge } from "./use-badge.ts";
export { useComposer, type ComposerState } from "./use-composer.ts";
export { useConversation, type ConversationState } from "./use-conversation.ts";
export { useConversations, type ConversationsState } from "./use-conversations.ts";
export { usePresence } from "./use-presence.ts";
export { useSearch, type SearchState, type UseSearchOptions } from "./use-search.ts";
export { useTyping } from "./use-typing.ts";
export { useUser, type User } from "./use-user.ts";
