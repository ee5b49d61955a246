import { markText, useLanguage, type Mark } from "@parleychat/react/internal";
import { Image, View } from "react-native";
import { useColors } from "./theme.ts";
import icons from "./icons.json";

export type IconName = keyof typeof icons;

interface Props {
  name: IconName;
  color?: string | undefined;
  size?: number;
  /** Without a label, screen readers skip the icon. */
  label?: string | undefined;
}

/** One of the web's icons. They are tinted images, because SVG would need another native module. */
export function Icon({ name, color, size = 24, label }: Props) {
  const colors = useColors();
  const mirrored = useLanguage().dir === "rtl" && (name === "back" || name === "reply");
  return (
    <View role="img" aria-label={label} aria-hidden={!label} style={mirrored && { transform: [{ scaleX: -1 }] }}>
      <Image source={{ uri: icons[name] }} tintColor={color ?? colors.inkSoft} fadeDuration={0} style={{ width: size, height: size }} />
    </View>
  );
}

/** The delivery status of one of the user's messages. */
export function Ticks({ mark, color }: { mark: Mark; color?: string }) {
  const colors = useColors();
  const special: Partial<Record<Mark, string>> = { read: colors.read, failed: colors.danger };
  return <Icon name={mark} size={18} color={special[mark] ?? color} label={markText(mark)} />;
}
