import { Text, type TextProps } from "react-native";
import { useColors } from "./theme.ts";

interface Props extends TextProps {
  size?: number;
  color?: string | undefined;
  bold?: boolean;
  centered?: boolean;
}

/** Text in the theme's colour. It shrinks to fit a row, and follows the system's font size. */
export function Label({ size = 16, color, bold, centered, style, ...rest }: Props) {
  const { ink } = useColors();
  return (
    <Text
      {...rest}
      style={[
        { flexShrink: 1, maxWidth: "100%", fontSize: size, lineHeight: Math.round(size * 1.38), color: color ?? ink },
        bold && { fontWeight: "600" },
        centered && { textAlign: "center" },
        style,
      ]}
    />
  );
}
