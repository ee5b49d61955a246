import { useRef, useState, type ComponentRef, type ReactElement, type ReactNode } from "react";
import { KeyboardAvoidingView, View } from "react-native";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";
import { Composer, type ComposerProps } from "./Composer.tsx";
import { Header } from "./Header.tsx";
import { MessageList, type MessageListProps } from "./MessageList.tsx";

/** The props of `ConversationView`. */
export interface ConversationViewProps extends MessageListProps, ComposerProps {
  /** Adds a back button to the header. */
  onBack?: (() => void) | undefined;
  /** Replaces the header. With null there is none, as below a navigator's own. */
  header?: ReactNode;
}

/** A chat screen: a header, the messages, and an input that stays above the keyboard. */
export function ConversationView({ conversation, onBack, header, pickFiles, style, ...list }: ConversationViewProps): ReactElement {
  const { bg } = useColors();
  const view = useRef<ComponentRef<typeof View>>(null);
  const [top, setTop] = useState(0); // KeyboardAvoidingView knows only its position in its parent
  return (
    <View
      ref={view}
      style={[layout.fill, { backgroundColor: bg }, style]}
      onLayout={() => view.current?.measureInWindow((_, y) => setTop(y))}
    >
      <KeyboardAvoidingView behavior="padding" keyboardVerticalOffset={top} style={layout.fill}>
        {header === undefined ? <Header conversation={conversation} onBack={onBack} /> : header}
        <MessageList conversation={conversation} {...list} />
        <Composer conversation={conversation} pickFiles={pickFiles} />
      </KeyboardAvoidingView>
    </View>
  );
}
