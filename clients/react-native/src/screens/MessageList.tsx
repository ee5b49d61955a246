import { isRoom, type Conversation } from "@parleychat/client";
import {
  t,
  useArrivals,
  useChatTimeline,
  useConversationId,
  useEncryptionStatus,
  useFeatures,
  useKnown,
  useLive,
  useThreadRoot,
} from "@parleychat/react/internal";
import { useContext, useSyncExternalStore, type ReactElement } from "react";
import { AccessibilityInfo, AppState, type ViewProps } from "react-native";
import { Messages } from "../messages/Messages.tsx";
import { OptionsContext, type MessageOptions } from "../messages/options.ts";
import { Banners } from "../ui/Banner.tsx";
import { useUnderDialog } from "../ui/Dialog.tsx";
import { Empty, Frame, Waiting } from "../ui/Frame.tsx";
import { useColors } from "../ui/theme.ts";
import { EncryptionBanners } from "./EncryptionBanners.tsx";
import { ShowThreadContext } from "../messages/thread-navigation.ts";
import { ThreadHeader } from "./ThreadHeader.tsx";

/** The props of `MessageList`. */
export interface MessageListProps extends MessageOptions, Pick<ViewProps, "style"> {
  /** The conversation's ID, or `external:` and its external ID. */
  conversation: string;
  /** Set it to false while a navigator keeps the screen mounted but hidden, so that nothing is marked as read. Default true. */
  focused?: boolean | undefined;
}

/** The messages of a conversation, with their menus. It loads more on scrolling, and marks what the user sees as read. */
export function MessageList({ conversation, focused = true, style, ...options }: MessageListProps): ReactElement {
  const { bgChat } = useColors();
  const { id, pending } = useConversationId(conversation);
  const active = useSyncExternalStore(onAppState, () => AppState.currentState === "active");
  const covered = useUnderDialog();
  const watched = focused && active && !covered;
  return (
    <Frame style={[{ backgroundColor: bgChat }, style]}>
      <Banners />
      <OptionsContext value={options}>{pending ? <Waiting /> : <Fetched key={id} id={id} watched={watched} />}</OptionsContext>
    </Frame>
  );
}

function onAppState(changed: () => void): () => void {
  const subscription = AppState.addEventListener("change", changed);
  return () => subscription.remove();
}

function Fetched({ id, watched }: { id: string; watched: boolean }) {
  const { conversation, missing } = useKnown(id);
  if (conversation) return <Opened conversation={conversation} watched={watched} />;
  return missing ? <Empty text={t("This conversation isn’t available.")} /> : <Waiting />;
}

function Opened({ conversation, watched }: { conversation: Conversation; watched: boolean }) {
  const { client } = useLive("people", "outbox", "minute");
  useLive(isRoom(conversation) ? "list" : conversation.id); // a block is a change of another conversation
  const thread = useThreadRoot(conversation.id);
  const showThread = useContext(ShowThreadContext);
  const { timeline, unread } = useChatTimeline(conversation, { thread, collapseThreads: !!showThread && !thread }, () => watched);
  const encryption = useEncryptionStatus(conversation);
  const offers = useFeatures();
  useArrivals((id, _, text) => {
    if (id === conversation.id && watched && client.connection.status === "online") AccessibilityInfo.announceForAccessibility(text);
  });
  return (
    <>
      {!!thread && (
        <ThreadHeader conversation={conversation} root={timeline?.message(thread) ?? undefined} close={() => showThread?.(null)} />
      )}
      {timeline?.loaded ? (
        <Messages
          conversation={conversation}
          timeline={timeline}
          encryption={encryption}
          firstUnread={unread}
          watched={watched}
          offers={offers}
        />
      ) : (
        <Waiting />
      )}
      {conversation.encrypted && <EncryptionBanners conversation={conversation} status={encryption} />}
    </>
  );
}
