import { useState, type ReactNode } from "react";
import type { ConversationId } from "@parleychat/client";
import { Announcer } from "../messages/Announcer.tsx";
import { Banner } from "../ui/Banner.tsx";
import { Chat } from "../conversation/Chat.tsx";
import { useConversationId } from "../state/use-conversation-id.ts";
import { Details } from "../conversation/lazy-details.tsx";
import { t } from "../base/i18n.ts";
import { Toasts } from "../ui/Toasts.tsx";
import { Notice, Root, Waiting, WhenOpen, type StyleProps } from "./Root.tsx";
import { useKnown } from "../state/use-known.ts";
import type { ThreadTarget } from "../base/thread.ts";
import { ThreadPanel } from "../conversation/ThreadPanel.tsx";
import { useSidePane } from "../shell/side-pane.ts";

/** The props of `MessageList`. */
export interface MessageListProps extends StyleProps {
  /** The conversation's ID, as the SDK or the REST API spells it, or `external:order-123`. With null, the component is empty. */
  conversation: string | null | undefined;
}

/** The props of `Composer`. */
export interface ComposerProps extends MessageListProps {
  /** Focuses the input when the conversation appears. */
  autoFocus?: boolean | undefined;
}

/** The props of `ConversationView`. */
export interface ConversationViewProps extends ComposerProps {
  /** Called when the user chooses another conversation in the details or a profile, or leaves this one. */
  onConversationChange?: ((conversation: ConversationId | null) => void) | undefined;
  /** Adds a back button to the header, for an app that shows its list on another screen. */
  onBack?: (() => void) | undefined;
}

/** One conversation, with its header, messages, input and details. */
export const ConversationView = (props: ConversationViewProps) => <Framed {...props} />;

/** The messages of a conversation, with their menus. It loads more on scrolling, and marks what is shown as read. */
export const MessageList = (props: MessageListProps) => <Framed {...props} only="messages" />;

/** The input of a conversation, with attachments, mentions and voice messages. */
export const Composer = (props: ComposerProps) => <Framed {...props} only="composer" />;

function Framed({ className, style, conversation, ...rest }: ConversationViewProps & Pick<PaneProps, "only">) {
  const { id, pending } = useConversationId(conversation);
  return (
    <Root kind={rest.only ?? "conversation"} className={className} style={style}>
      {conversation && <WhenOpen>{pending ? rest.only !== "composer" && <Waiting /> : <SinglePane key={id} id={id} {...rest} />}</WhenOpen>}
    </Root>
  );
}

interface PaneProps extends Pick<ConversationViewProps, "autoFocus" | "onBack" | "onConversationChange"> {
  id: ConversationId;
  only?: "messages" | "composer";
  header?: ReactNode; // replaces the bar, and false omits it
}

/** SinglePane shows a conversation without the list, and fetches it if the device does not have it yet. */
export function SinglePane({ id, only, header, autoFocus = false, onBack, onConversationChange }: PaneProps) {
  const { conversation: known, missing } = useKnown(id);
  const [details, showDetails] = useState(false);
  const [target, setThread] = useState<ThreadTarget | null>(null);
  // A list on its own shows every reply, because a panel would bring a second input.
  const side = { details, setDetails: showDetails, thread: target, setThread };
  const { thread, threads, closeThread, setDetails } = useSidePane(only ? null : id, side);

  const go = (to: ConversationId | null) => {
    setDetails(false);
    onConversationChange?.(to);
  };
  const absent = missing ? <Notice>{t("This conversation isn’t available.")}</Notice> : <Waiting />;
  return (
    <div className="app">
      {only === "composer" ? <div /> : <Banner />}
      <div className={`panes single ${details || thread ? "with-details" : ""}`}>
        {known ? (
          <Chat
            id={id}
            back={onBack}
            only={only}
            header={header}
            autoFocus={autoFocus}
            details={details}
            setDetails={setDetails}
            threads={threads}
            go={onConversationChange}
          />
        ) : (
          only !== "composer" && absent
        )}
        {known && thread && <ThreadPanel thread={thread} go={onConversationChange} close={closeThread} />}
        {known && details && <Details id={id} close={() => setDetails(false)} go={go} left={() => go(null)} />}
      </div>
      {only !== "composer" && <Announcer open={id} />}
      <Toasts />
    </div>
  );
}
