import { t } from "@parleychat/react/internal";
import { ActivityIndicator, Pressable, StyleSheet, View } from "react-native";
import { useColors } from "../ui/theme.ts";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";

interface Props {
  icon: IconName;
  title: string;
  detail: string;
  busy?: boolean;
  accessibilityHint?: string;
  onPress: () => void;
  onLongPress: (() => void) | undefined;
}

/** A file or a place in a bubble, which a tap opens. */
export function Tile({ icon, title, detail, busy, ...rest }: Props) {
  const { accent, onAccent, quote } = useColors();
  return (
    <Pressable role="button" disabled={busy} {...rest} style={[layout.row, styles.tile, { backgroundColor: quote }]}>
      <View style={[layout.center, styles.icon, { backgroundColor: accent }]}>
        {busy ? <ActivityIndicator aria-label={t("Loading…")} color={onAccent} /> : <Icon name={icon} color={onAccent} size={22} />}
      </View>
      <View style={layout.lines}>
        <Label size={15} bold numberOfLines={1} ellipsizeMode="middle">
          {title}
        </Label>
        <Label size={13} numberOfLines={2}>
          {detail}
        </Label>
      </View>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  tile: { minWidth: 200, gap: 10, marginTop: 4, padding: 8, borderRadius: 10 },
  icon: { width: 40, height: 40, borderRadius: 20 },
});
