// "@parleychat/react/hooks": the provider and the hooks, which need no DOM. docs/sdk/react.md is the manual.
export type { Translations } from "./locales/index.ts";
export { ParleyProvider, useClient, useConnection, type ParleyProviderProps } from "./public/ParleyProvider.tsx";
export { useBadge } from "./list/use-badge.ts";
export { useComposer, type ComposerState } from "./composer/use-composer.ts";
export { useConversation, type ConversationState } from "./state/use-conversation.ts";
export { useConversations, type ConversationsState, type UseConversationsOptions } from "./list/use-conversations.ts";
export { usePresence } from "./presence/use-presence.ts";
export { useSearch, type SearchState, type UseSearchOptions } from "./search/use-search.ts";
export { useTyping } from "./presence/use-typing.ts";
export { useUser, type User } from "./people/use-user.ts";
export type { CardProps, Cards } from "./ui/parts.tsx";
