import { Pressable, StyleSheet } from "react-native";
import { useColors } from "./theme.ts";
import { Icon, type IconName } from "./Icon.tsx";
import { Label } from "./Label.tsx";
import { layout } from "./layout.ts";

interface Props {
  label: string;
  onPress: () => void;
  color?: string | undefined;
  disabled?: boolean;
}

export function TextButton({ label, color, ...rest }: Props) {
  const { accent } = useColors();
  return (
    <Pressable role="button" {...rest} style={({ pressed }) => [layout.center, styles.text, (pressed || rest.disabled) && styles.dim]}>
      <Label size={14} bold color={color ?? accent}>
        {label}
      </Label>
    </Pressable>
  );
}

export function IconButton({ icon, label, color, backgroundColor, ...rest }: Props & { icon: IconName; backgroundColor?: string }) {
  return (
    <Pressable
      role="button"
      aria-label={label}
      {...rest}
      style={({ pressed }) => [layout.center, styles.round, { backgroundColor }, (pressed || rest.disabled) && styles.dim]}
    >
      <Icon name={icon} color={color} />
    </Pressable>
  );
}

const styles = StyleSheet.create({
  text: { minHeight: 44, minWidth: 44, paddingHorizontal: 8 },
  round: { width: 44, height: 44, borderRadius: 22 },
  dim: { opacity: 0.45 },
});
