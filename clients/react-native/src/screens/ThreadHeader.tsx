import type { Conversation, Message } from "@parleychat/client";
import { t, useFollow, useLive } from "@parleychat/react/internal";
import { View } from "react-native";
import { IconButton, TextButton } from "../ui/buttons.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";

export function ThreadHeader({ conversation, root, close }: { conversation: Conversation; root: Message | undefined; close: () => void }) {
  const live = useLive("people");
  const { bg, inkSoft, line } = useColors();
  const follow = useFollow(conversation, root);
  return (
    <View style={[layout.bar, { backgroundColor: bg, borderColor: line }]}>
      <View style={{ marginHorizontal: -10 }}>
        <IconButton icon="back" label={t("Close thread")} onPress={close} />
      </View>
      <View style={layout.lines}>
        <Label role="heading" size={17} bold>
          {t("Thread")}
        </Label>
        <Label size={13} color={inkSoft} numberOfLines={1}>
          {live.face(conversation).name}
        </Label>
      </View>
      {follow && <TextButton label={follow.label} onPress={follow.toggle} />}
    </View>
  );
}
