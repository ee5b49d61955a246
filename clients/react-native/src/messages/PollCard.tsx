import type { Draft, Message, Poll } from "@parleychat/client";
import { formatNumber, t, usePoll } from "@parleychat/react/internal";
import { Pressable, StyleSheet, View } from "react-native";
import { TextButton } from "../ui/buttons.tsx";
import { Box } from "../ui/Choice.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";

interface Props {
  message: Message | Draft;
  poll: Poll;
  softColor: string;
  viewVotes: (() => void) | undefined;
  onLongPress: (() => void) | undefined;
}

/** Shows a poll's totals, and takes the user's vote. */
export function PollCard({ message, poll, softColor, viewVotes, onLongPress }: Props) {
  const { accent, quote } = useColors();
  const { single, status, total, warning, options } = usePoll(message, poll);
  return (
    <View style={styles.poll}>
      <Label bold>{poll.question}</Label>
      <Label size={13} color={softColor}>
        {status}
      </Label>
      {options.map(({ text, count, label, percent, chosen, toggle }, index) => (
        <Pressable
          key={index}
          role="checkbox"
          aria-label={label}
          aria-checked={chosen}
          disabled={!toggle}
          style={styles.option}
          onPress={toggle}
          onLongPress={onLongPress}
        >
          <View style={[layout.row, styles.line]}>
            <View style={!toggle && !chosen && styles.dim}>
              <Box checked={chosen} round={single} />
            </View>
            <View style={layout.lines}>
              <Label size={15}>{text}</Label>
            </View>
            <Label size={13} bold style={styles.count}>
              {formatNumber(count)}
            </Label>
          </View>
          <View style={[styles.bar, styles.track, { backgroundColor: quote }]}>
            <View style={[styles.bar, { width: `${percent}%`, backgroundColor: accent }]} />
          </View>
        </Pressable>
      ))}
      {!!warning && (
        <Label size={13} color={softColor}>
          {warning}
        </Label>
      )}
      <View style={[layout.row, styles.footer]}>
        <Label size={13} color={softColor}>
          {total}
        </Label>
        {viewVotes && <TextButton label={t("View votes")} onPress={viewVotes} />}
      </View>
    </View>
  );
}

const styles = StyleSheet.create({
  poll: { width: 264, maxWidth: "100%" },
  option: { gap: 4, paddingVertical: 7 },
  line: { gap: 10 },
  dim: { opacity: 0.3 },
  count: { flexShrink: 0 },
  bar: { height: 6, borderRadius: 3 },
  track: { marginStart: 32 },
  footer: { minHeight: 44, justifyContent: "space-between" },
});
