export { ParleyError, StoreError } from "@parleychat/client";
export type { DownloadOptions, FileSource, HostClient, LocalFile, MlsInstance } from "@parleychat/client/host";
export { useBadge, useComposer, useConnection, useConversation, useConversations, useOpenThread, usePinnedMessages, usePresence, useRoom, useSearch, useTyping, useUnreadThreads, useUser, type ComposerLink, type ComposerState, type ConversationsState, type ConversationState, type ListedThread, type RoomState, type SearchState, type Translations, type UseComposerOptions, type UseConversationOptions, type User, type UseSearchOptions, } from "@parleychat/react/hooks";
export { eraseClient, openClient, repairClient, type ClientOptions } from "./client.ts";
export { ParleyProvider, useClient, type ParleyProviderProps } from "./provider.tsx";
