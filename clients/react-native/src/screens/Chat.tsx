import type { ConversationId } from "@parleychat/client";
import { useConversations } from "@parleychat/react/hooks";
import { t } from "@parleychat/react/internal";
import { useState, type ReactElement, type ReactNode } from "react";
import { Platform, View } from "react-native";
import { TextButton } from "../ui/buttons.tsx";
import { Directed } from "../ui/Frame.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";
import { ConversationList, type ConversationListProps } from "./ConversationList.tsx";
import { ConversationView, type ConversationViewProps } from "./ConversationView.tsx";
import { useBackButton } from "./use-back-button.ts";

/** The props of `Chat`. */
export interface ChatProps
  extends Omit<ConversationViewProps, "conversation" | "onBack" | "header">, Pick<ConversationListProps, "filter"> {
  /** The open conversation, or null for the list. Without this prop, the component keeps track of it. */
  conversation?: string | null | undefined;
  /** Called when the user opens or closes a conversation. */
  onConversationChange?: ((conversation: ConversationId | null) => void) | undefined;
  /** Shown next to the list's title, such as a button that starts a conversation. */
  listActions?: ReactNode;
}

/** A whole chat for an app without a navigator: the list, and the open conversation over it. */
export function Chat({ conversation, onConversationChange, listActions, filter, style, ...view }: ChatProps): ReactElement {
  const [chosen, choose] = useState<ConversationId | null>(null);
  const open = conversation === undefined ? chosen : conversation;
  function go(id: ConversationId | null) {
    choose(id);
    onConversationChange?.(id);
  }
  useBackButton(!!open && view.focused !== false, () => go(null));
  // The list stays mounted, and so keeps its scroll position.
  return (
    <View style={[layout.fill, style]}>
      <View aria-hidden={!!open} {...(Platform.OS === "web" && { inert: !!open })} style={layout.fill}>
        <ListScreen filter={filter} actions={listActions} onConversationChange={go} />
      </View>
      {!!open && <ConversationView {...view} conversation={open} onBack={() => go(null)} style={layout.cover} />}
    </View>
  );
}

function ListScreen({ actions, ...list }: ConversationListProps & { actions: ReactNode }) {
  const { bg, line } = useColors();
  const [archived, setArchived] = useState(false);
  const hasArchive = useConversations({ archived: true, filter: list.filter }).conversations.length > 0;
  return (
    <>
      <Directed style={[layout.bar, { backgroundColor: bg, borderColor: line }]}>
        <View style={layout.lines}>
          <Label role="heading" size={22} bold>
            {archived ? t("Archive#noun") : t("Chats")}
          </Label>
        </View>
        {(archived || hasArchive) && (
          <TextButton label={archived ? t("Chats") : t("Archive#noun")} onPress={() => setArchived(!archived)} />
        )}
        {actions}
      </Directed>
      <ConversationList {...list} archived={archived} />
    </>
  );
}
