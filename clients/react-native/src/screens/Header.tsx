import type { Conversation } from "@parleychat/client";
import { usePresence, useTyping } from "@parleychat/react/hooks";
import { statusText, t, typingText, useConversationId, useLanguage, useLive, useProvided } from "@parleychat/react/internal";
import { View } from "react-native";
import { Avatar } from "../ui/Avatar.tsx";
import { IconButton } from "../ui/buttons.tsx";
import { Directed } from "../ui/Frame.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";

/** Names a conversation, and says who is online or typing. The way back stays even if the conversation is unavailable. */
export function Header({ conversation: reference, onBack }: { conversation: string; onBack: (() => void) | undefined }) {
  const { id } = useConversationId(reference);
  const conversation = useProvided(id)?.client.conversation(id);
  const { bg, line } = useColors();
  return (
    <Directed style={[layout.bar, { backgroundColor: bg, borderColor: line }]}>
      {onBack && (
        <View style={{ marginHorizontal: -10 }}>
          <IconButton icon="back" label={t("Back to chats")} onPress={onBack} />
        </View>
      )}
      {conversation && <Title conversation={conversation} />}
    </Directed>
  );
}

function Title({ conversation }: { conversation: Conversation }) {
  const live = useLive("people");
  const colors = useColors();
  const directionMark = useLanguage().dir === "rtl" ? "\u200f" : ""; // or the first name would set the direction
  const face = live.face(conversation);
  const typing = useTyping(conversation.id);
  const presence = usePresence(conversation.peer?.user);
  const status = typing.length > 0 ? typingText(conversation, typing, live) : statusText(conversation, presence, live);
  return (
    <>
      <Avatar {...face} size={40} />
      <View style={layout.lines}>
        <View accessible role="heading" style={[layout.row, { maxWidth: "100%" }]}>
          <Label size={17} bold numberOfLines={1}>
            {face.name}
          </Label>
          {conversation.encrypted && <Icon name="lock" size={15} label={t("end-to-end encrypted")} />}
        </View>
        {!!status && (
          <Label size={13} numberOfLines={1} color={typing.length > 0 ? colors.accent : colors.inkSoft}>
            {directionMark + status}
          </Label>
        )}
      </View>
    </>
  );
}
