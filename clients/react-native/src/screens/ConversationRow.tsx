import type { Conversation } from "@parleychat/client";
import {
  formatBadge,
  listTime,
  mutedNow,
  openPreviewedThread,
  previewOf,
  t,
  useLive,
  useMessage,
  useResendRequests,
  useUnread,
} from "@parleychat/react/internal";
import { Pressable, StyleSheet, View } from "react-native";
import { Avatar } from "../ui/Avatar.tsx";
import { Icon, Ticks } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";
import { Badge } from "../ui/Badge.tsx";

export function ConversationRow({ conversation, onPress }: { conversation: Conversation; onPress: () => void }) {
  const { id, mentions, markedUnread, pinned, encrypted } = conversation;
  const live = useLive("people", `text ${id}`);
  const { count: unread, threads } = useUnread(conversation);
  const colors = useColors();
  const face = live.face(conversation);
  const reacted = useMessage(conversation.id, conversation.lastReaction?.seq);
  const { at, text, sender, mark, state } = previewOf(conversation, live, false, reacted);
  const muted = !!mutedNow(conversation);
  const undelivered = !!useResendRequests(conversation)?.length;
  return (
    <Pressable
      role="button"
      onPress={() => {
        openPreviewedThread(conversation, live);
        onPress();
      }}
      style={({ pressed }) => [layout.row, styles.row, pressed && { backgroundColor: colors.bgSunken }]}
    >
      <Avatar {...face} size={50} />
      <View style={[layout.fill, styles.lines]}>
        <View style={layout.row}>
          <View style={[layout.row, layout.fill]}>
            <Label bold numberOfLines={1}>
              {face.name}
            </Label>
            {encrypted && <Icon name="lock" size={15} label={t("end-to-end encrypted")} />}
          </View>
          <Label size={12} color={unread > 0 && !muted ? colors.accent : colors.inkSoft}>
            {listTime(at)}
          </Label>
        </View>
        <View style={layout.row}>
          <View style={[layout.row, layout.fill, styles.preview]}>
            {mark && <Ticks mark={mark} />}
            {state === "unsent" && (
              <Label size={14} color={colors.danger} style={styles.prefix}>
                {t("Draft:")}
              </Label>
            )}
            {!!sender && (
              <View style={[styles.prefix, styles.sender]}>
                <Label size={14} numberOfLines={1}>
                  {sender}
                </Label>
                <Label size={14} style={styles.prefix}>
                  :
                </Label>
              </View>
            )}
            <Label size={14} numberOfLines={1} color={state === "typing" ? colors.accent : colors.inkSoft}>
              {text}
            </Label>
          </View>
          {undelivered && <Icon name="alert" size={18} color={colors.danger} label={t("messages to resend")} />}
          {muted && <Icon name="muted" size={18} label={t("muted")} />}
          {pinned && <Icon name="pin" size={18} label={t("pinned")} />}
          {threads && <Icon name="thread" size={20} color={muted ? colors.inkSoft : colors.accent} label={t("unread replies")} />}
          {mentions > 0 && <Badge text="@" label={t("you were mentioned")} />}
          {unread > 0 && <Badge text={formatBadge(unread)} label={`${formatBadge(unread)} ${t("unread")}`} quiet={muted} />}
          {unread === 0 && markedUnread && <Badge text="" label={t("marked as unread")} />}
        </View>
      </View>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  row: { gap: 12, paddingVertical: 11, paddingHorizontal: 16 },
  lines: { gap: 2 },
  preview: { gap: 4 },
  prefix: { flexShrink: 0 },
  sender: { flexDirection: "row", maxWidth: "50%" },
});
