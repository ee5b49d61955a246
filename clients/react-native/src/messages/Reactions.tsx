import type { Message } from "@parleychat/client";
import { formatNumber, reactionLabel, shownReactions, useLive, type MessageActions } from "@parleychat/react/internal";
import { Pressable, StyleSheet, View } from "react-native";
import { useColors } from "../ui/theme.ts";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";

/** The reactions below a message. A tap adds the same one, or removes the user's own. */
export function Reactions({ message, react }: { message: Message; react: MessageActions["react"] }) {
  const live = useLive();
  const colors = useColors();
  const { shown, more } = shownReactions(message);
  const mine = { backgroundColor: colors.accentSoft, borderColor: colors.accent };
  const others = { backgroundColor: colors.chip, borderColor: colors.line };
  return (
    <View style={[layout.row, styles.reactions]}>
      {shown.map((reaction) => (
        <Pressable
          key={reaction.emoji}
          role="checkbox"
          aria-checked={reaction.mine}
          aria-label={reactionLabel(reaction, live)}
          disabled={!react}
          hitSlop={{ top: 8, bottom: 8 }}
          style={[layout.row, styles.reaction, reaction.mine ? mine : others]}
          onPress={() => react?.(reaction.mine ? "" : reaction.emoji)}
        >
          <Label size={14}>{reaction.emoji}</Label>
          {reaction.count > 1 && <Label size={13}>{formatNumber(reaction.count)}</Label>}
        </Pressable>
      ))}
      {more > 0 && <Label size={13}>+{formatNumber(more)}</Label>}
    </View>
  );
}

const styles = StyleSheet.create({
  reactions: { flexWrap: "wrap", gap: 4, marginTop: -4, marginBottom: 2, marginHorizontal: 8 },
  reaction: { minHeight: 28, gap: 4, paddingHorizontal: 8, borderRadius: 14, borderWidth: 1 },
});
