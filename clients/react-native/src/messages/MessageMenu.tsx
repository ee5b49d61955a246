import type { Conversation, Message } from "@parleychat/client";
import { attempt, may, openThreadText, quickReactions, summary, t, useLive, type MessageActions } from "@parleychat/react/internal";
import { useContext, useState } from "react";
import { Pressable, ScrollView, StyleSheet, View } from "react-native";
import { useColors } from "../ui/theme.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { OptionsContext, type MenuItem } from "./options.ts";

interface Props {
  conversation: Conversation;
  message: Message;
  actions: MessageActions;
  close: () => void;
}

/** What the user can do with a message. Its text is selectable here, so copying needs no clipboard module. */
export function MessageMenu({ conversation, message, actions, close }: Props) {
  const live = useLive();
  const colors = useColors();
  const { menuItems } = useContext(OptionsContext);
  const [confirming, confirm] = useState<"delete" | "close poll" | null>(null);
  const { id } = conversation;
  const closing = (action: () => unknown) => () => {
    close();
    action();
  };
  const deleteForMe = closing(() => attempt(live.client.deleteForMe(id, [message.seq])));
  const deleteForEveryone = closing(() => attempt(live.client.deleteForEveryone(id, [message.seq])));
  return (
    <Dialog label={t("Message options")} backgroundColor={colors.scrim} close={close}>
      <ScrollView style={[styles.menu, { backgroundColor: colors.bgRaised }]}>
        <ScrollView nestedScrollEnabled style={[styles.excerpt, { backgroundColor: colors.bgSunken }]}>
          <Label selectable size={15} style={styles.text}>
            {message.text || message.caption || summary(message, live)}
          </Label>
        </ScrollView>
        {confirming === "close poll" && actions.closePoll ? (
          <>
            <Label size={15} style={styles.text}>
              {t("Nobody will be able to vote. This can’t be undone.")}
            </Label>
            <Item icon="poll" label={t("Close poll")} color={colors.danger} onPress={closing(actions.closePoll)} />
          </>
        ) : confirming === "delete" ? (
          <>
            {may.deleteForMe(conversation) && <Item icon="trash" label={t("Delete for me")} color={colors.danger} onPress={deleteForMe} />}
            {may.deleteForEveryone(conversation, message, live.lastOnline) && (
              <Item icon="trash" label={t("Delete for everyone")} color={colors.danger} onPress={deleteForEveryone} />
            )}
          </>
        ) : (
          <>
            {actions.react && <QuickReactions message={message} actions={actions} close={close} />}
            {actions.reply && <Item icon="reply" label={t("Reply")} onPress={closing(actions.reply)} />}
            {actions.openThread && <Item icon="thread" label={openThreadText(message)} onPress={closing(actions.openThread)} />}
            {actions.edit && <Item icon="pencil" label={t("Edit")} onPress={closing(actions.edit)} />}
            {actions.pin && <Item icon="pin" label={t("Pin")} onPress={closing(actions.pin)} />}
            {actions.unpin && <Item icon="pin" label={t("Unpin")} onPress={closing(actions.unpin)} />}
            {actions.closePoll && <Item icon="poll" label={t("Close poll")} onPress={() => confirm("close poll")} />}
            {menuItems?.(message).map(({ label, onPress }) => (
              <Item key={label} label={label} onPress={closing(onPress)} />
            ))}
            {actions.delete && <Item icon="trash" label={t("Delete")} color={colors.danger} onPress={() => confirm("delete")} />}
          </>
        )}
        <Item icon="close" label={t("Cancel")} onPress={close} />
      </ScrollView>
    </Dialog>
  );
}

function QuickReactions({ message, actions, close }: Omit<Props, "conversation">) {
  const { accentSoft, line } = useColors();
  return (
    <View style={[styles.reactions, { borderColor: line }]}>
      {quickReactions(message).map(({ emoji, mine, label }) => (
        <Pressable
          key={emoji}
          role="button"
          aria-label={label}
          style={[layout.center, styles.emoji, mine && { backgroundColor: accentSoft }]}
          onPress={() => {
            close();
            actions.react?.(mine ? "" : emoji);
          }}
        >
          <Label size={24} allowFontScaling={false}>
            {emoji}
          </Label>
        </Pressable>
      ))}
    </View>
  );
}

function Item({ icon, label, color, onPress }: MenuItem & { icon?: IconName; color?: string }) {
  const { bgSunken } = useColors();
  return (
    <Pressable role="button" onPress={onPress} style={({ pressed }) => [layout.row, styles.item, pressed && { backgroundColor: bgSunken }]}>
      <View style={styles.icon}>{icon && <Icon name={icon} size={22} color={color} />}</View>
      <Label color={color}>{label}</Label>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  menu: { flexGrow: 0, width: 304, borderRadius: 18 },
  excerpt: { maxHeight: 140 },
  text: { paddingVertical: 14, paddingHorizontal: 18 },
  reactions: { flexDirection: "row", justifyContent: "space-between", padding: 10, borderBottomWidth: 1 },
  emoji: { width: 44, height: 44, borderRadius: 22 },
  item: { minHeight: 50, paddingHorizontal: 18 },
  icon: { width: 32, alignItems: "flex-start" },
});
