import {
  ThreadContext,
  useConversationId,
  useFeatures,
  useProvided,
  useRequestedThread,
  type ThreadTarget,
} from "@parleychat/react/internal";
import { useDeferredValue, useEffect, useRef, useState, type ComponentRef, type ReactElement, type ReactNode } from "react";
import { Keyboard, KeyboardAvoidingView, Platform, View } from "react-native";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";
import { Composer, type ComposerProps } from "./Composer.tsx";
import { Header } from "./Header.tsx";
import { MessageList, type MessageListProps } from "./MessageList.tsx";
import { ShowThreadContext } from "../messages/thread-navigation.ts";
import { useBackButton } from "./use-back-button.ts";

/** The props of `ConversationView`. */
export interface ConversationViewProps extends MessageListProps, ComposerProps {
  /** Adds a back button to the header. */
  onBack?: (() => void) | undefined;
  /** Replaces the header. With null there is none, as below a navigator's own. */
  header?: ReactNode;
}

/** A chat screen: a header, the messages, and an input that stays above the keyboard. A thread opens over it. */
export function ConversationView({ conversation, onBack, header, pickFiles, style, ...list }: ConversationViewProps): ReactElement {
  const { bg } = useColors();
  const view = useRef<ComponentRef<typeof View>>(null);
  const [top, setTop] = useState(0); // KeyboardAvoidingView knows only its position in its parent
  const { id } = useConversationId(conversation);
  const client = useProvided(id, "connection")?.client;
  const threads = useFeatures()("threads");
  const [target, showThread] = useState<ThreadTarget | null>(null);
  const available = threads && client?.conversation(id) && client.connection.status !== "stopped";
  const thread = available && target?.conversation === id ? target : null;
  const focused = list.focused ?? true;
  useRequestedThread(threads ? id : null, showThread);
  useEffect(() => {
    if (thread) Keyboard.dismiss(); // or the keys would go to the covered input
  }, [!thread]);
  // Deferred, so that it comes after that of Chat when the screen gets the focus back.
  useBackButton(useDeferredValue(!!thread && focused), () => showThread(null));
  return (
    <View
      ref={view}
      style={[layout.fill, { backgroundColor: bg }, style]}
      onLayout={() => view.current?.measureInWindow((_, y) => setTop(y))}
    >
      <KeyboardAvoidingView behavior="padding" keyboardVerticalOffset={top} style={layout.fill}>
        <ShowThreadContext value={threads ? showThread : undefined}>
          <View style={layout.fill}>
            <View aria-hidden={!!thread} {...(Platform.OS === "web" && { inert: !!thread })} style={layout.fill}>
              {header === undefined ? <Header conversation={conversation} onBack={onBack} /> : header}
              <MessageList conversation={conversation} {...list} focused={focused && !thread} />
              <Composer conversation={conversation} pickFiles={pickFiles} />
            </View>
            {thread && (
              <ThreadContext key={thread.root} value={thread}>
                <View style={[layout.cover, { backgroundColor: bg }]} onAccessibilityEscape={() => showThread(null)}>
                  <MessageList conversation={conversation} {...list} />
                  <Composer conversation={conversation} pickFiles={pickFiles} />
                </View>
              </ThreadContext>
            )}
          </View>
        </ShowThreadContext>
      </KeyboardAvoidingView>
    </View>
  );
}
