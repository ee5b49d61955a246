import { Pressable, StyleSheet, View } from "react-native";
import { Icon } from "./Icon.tsx";
import { Label } from "./Label.tsx";
import { layout } from "./layout.ts";
import { useColors } from "./theme.ts";

/** The mark of a checkbox. It is round where only one can be chosen. */
export function Box({ checked, round }: { checked: boolean; round?: boolean }) {
  const { accent, inkSoft, onAccent } = useColors();
  const color = checked ? { borderColor: accent, backgroundColor: accent } : { borderColor: inkSoft };
  return (
    <View style={[layout.center, styles.box, color, { borderRadius: round ? 11 : 6 }]}>
      {checked && <Icon name="check" size={16} color={onAccent} />}
    </View>
  );
}

/** A checkbox or a radio button with its label. */
export function Choice({ label, checked, radio, onPress }: { label: string; checked: boolean; radio?: boolean; onPress: () => void }) {
  return (
    <Pressable role={radio ? "radio" : "checkbox"} aria-checked={checked} style={[layout.row, styles.choice]} onPress={onPress}>
      <Box checked={checked} round={radio} />
      <Label size={15}>{label}</Label>
    </Pressable>
  );
}

const styles = StyleSheet.create({
  box: { width: 22, height: 22, borderWidth: 2 },
  choice: { minHeight: 44, gap: 12, paddingHorizontal: 18 },
});
