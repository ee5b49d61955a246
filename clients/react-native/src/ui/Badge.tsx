import { StyleSheet, View } from "react-native";
import { Label } from "./Label.tsx";
import { layout } from "./layout.ts";
import { useColors } from "./theme.ts";

export function Badge({ text, label, quiet }: { text: string; label: string; quiet?: boolean }) {
  const colors = useColors();
  return (
    <View role="img" aria-label={label} style={[layout.center, styles.badge, { backgroundColor: quiet ? colors.inkSoft : colors.accent }]}>
      <Label size={12} bold color={colors.onAccent}>
        {text}
      </Label>
    </View>
  );
}

const styles = StyleSheet.create({ badge: { minWidth: 22, minHeight: 22, paddingHorizontal: 5, borderRadius: 11 } });
