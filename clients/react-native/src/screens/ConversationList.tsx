import type { ConversationId } from "@parleychat/client";
import { useConversations, type UseConversationsOptions } from "@parleychat/react/hooks";
import { t, useFeatures } from "@parleychat/react/internal";
import type { ReactElement } from "react";
import { FlatList, type ViewProps } from "react-native";
import { Banners } from "../ui/Banner.tsx";
import { Empty, Frame, Waiting } from "../ui/Frame.tsx";
import { ConversationRow } from "./ConversationRow.tsx";
import { UnreadThreads } from "./UnreadThreads.tsx";

/** The props of `ConversationList`. */
export interface ConversationListProps extends UseConversationsOptions, Pick<ViewProps, "style"> {
  /** Called when the user taps a conversation. */
  onConversationChange: (conversation: ConversationId) => void;
}

/** The user's conversations, each with its latest message and its unread count. */
export function ConversationList({ onConversationChange, style, ...options }: ConversationListProps): ReactElement {
  const { conversations, loading } = useConversations(options);
  const archived = useConversations({ ...options, archived: true }).conversations.length > 0;
  const threads = useFeatures()("threads") && !options.archived;
  return (
    <Frame style={style}>
      <Banners />
      {threads && <UnreadThreads filter={options.filter} go={onConversationChange} />}
      <FlatList
        role="region"
        aria-label={t("Conversations")}
        data={conversations}
        keyExtractor={({ id }) => id}
        renderItem={({ item }) => <ConversationRow conversation={item} onPress={() => onConversationChange(item.id)} />}
        windowSize={7}
        contentContainerStyle={{ flexGrow: 1 }}
        ListEmptyComponent={loading ? <Waiting /> : <Empty text={archived ? t("All chats are archived") : t("No conversations yet")} />}
      />
    </Frame>
  );
}
