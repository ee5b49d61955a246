import type { Conversation, Message } from "@parleychat/client";
import { formatBadge, listTime, repliesText, t, unreadIn, useLive } from "@parleychat/react/internal";
import { Pressable, StyleSheet, View } from "react-native";
import { Avatar } from "../ui/Avatar.tsx";
import { Badge } from "../ui/Badge.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";

/** Leads from a root, or from a reply in the timeline, to its thread. */
export function ThreadSummary({ message, conversation, open }: { message: Message; conversation: Conversation; open: () => void }) {
  const live = useLive();
  const { accent, chip, inkSoft } = useColors();
  const { replies } = message;
  const { count: unread = 0, mentions } = unreadIn(conversation, message.seq) ?? {};
  return (
    <Pressable role="button" hitSlop={5} style={[layout.row, styles.summary, { backgroundColor: chip }]} onPress={open}>
      <View style={[layout.row, styles.authors]}>
        {replies?.authors.length ? (
          replies.authors.map((user) => <Avatar key={user} {...live.person(user)} id={user} size={22} />)
        ) : (
          <Icon name="thread" size={20} color={accent} />
        )}
      </View>
      <Label size={13} bold color={accent}>
        {replies ? repliesText(replies.count) : t("View thread")}
      </Label>
      {/* For an imported reply, lastAt is the time of the import. */}
      {replies?.lastAt && !message.importedAt && (
        <Label size={12} color={inkSoft}>
          {listTime(replies.lastAt.getTime())}
        </Label>
      )}
      {!!mentions && <Badge text="@" label={t("you were mentioned")} />}
      {unread > 0 && <Badge text={formatBadge(unread)} label={`${formatBadge(unread)} ${t("unread")}`} />}
    </Pressable>
  );
}

const styles = StyleSheet.create({
  summary: { minHeight: 34, marginVertical: 3, paddingHorizontal: 8, borderRadius: 17 },
  authors: { gap: 2 },
});
