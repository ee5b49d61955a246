import type { Message } from "@parleychat/client";
import { hueOf, summary, t, useLive } from "@parleychat/react/internal";
import { StyleSheet, View } from "react-native";
import { useColors, usePalette } from "../ui/theme.ts";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";

/** The message that another replies to: undefined while it loads, and null if it is unavailable. */
export function Quote({ message }: { message: Message | null | undefined }) {
  const live = useLive("people");
  const colors = useColors();
  const hue = usePalette().names[hueOf(message?.from ?? "")];
  const absent = message === null ? t("Original message unavailable") : t("Loading…");
  return (
    <View style={[layout.lines, styles.quote, { backgroundColor: colors.quote, borderColor: hue }]}>
      {message && !live.nameless(message) && (
        <Label size={13} bold numberOfLines={1}>
          {live.name(message.from)}
        </Label>
      )}
      <Label size={14} numberOfLines={1}>
        {message ? summary(message, live) : absent}
      </Label>
    </View>
  );
}

const styles = StyleSheet.create({
  quote: { minHeight: 45, justifyContent: "center", paddingVertical: 4, paddingHorizontal: 8, borderRadius: 6, borderStartWidth: 3 },
});
