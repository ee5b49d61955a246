import { useConnection } from "@parleychat/react/hooks";
import { isSignedOut, explain, t, useLanguage, useProvided } from "@parleychat/react/internal";
import type { ReactNode } from "react";
import { ActivityIndicator, Platform, StyleSheet, View, type ViewProps } from "react-native";
import { useColors } from "./theme.ts";
import { Icon } from "./Icon.tsx";
import { Label } from "./Label.tsx";
import { layout } from "./layout.ts";

/** A view that is laid out in the direction of the chat's language, which may differ from the app's. */
export function Directed({ style, ...rest }: ViewProps) {
  const { dir, lang } = useLanguage();
  const directed = Platform.OS === "web" ? { dir, lang, style } : { style: [{ direction: dir }, style] };
  return <View {...rest} {...directed} />;
}

/** Fills its parent. It shows its children while there is a working client, and otherwise says why not. */
export function Frame({ style, children }: Pick<ViewProps, "style" | "children">) {
  const { bg } = useColors();
  return (
    <Directed style={[layout.fill, { backgroundColor: bg }, style]}>
      <WhenOpen>{children}</WhenOpen>
    </Directed>
  );
}

function WhenOpen({ children }: { children: ReactNode }) {
  const live = useProvided();
  const { status, error } = useConnection();
  if (status === "stopped") return <Empty text={!error || isSignedOut(error) ? t("You are logged out of the chat.") : explain(error)} />;
  if (live) return children;
  return status === "offline" ? <Empty text={t("Couldn’t log in to the chat. Trying again…")} /> : <Waiting />;
}

export function Empty({ text }: { text: string }) {
  const { inkSoft } = useColors();
  return (
    <View style={[layout.center, styles.empty]}>
      <Icon name="chat" size={40} />
      <Label centered color={inkSoft}>
        {text}
      </Label>
    </View>
  );
}

export function Waiting() {
  const { accent } = useColors();
  return <ActivityIndicator aria-label={t("Loading…")} color={accent} style={styles.empty} />;
}

const styles = StyleSheet.create({ empty: { flexGrow: 1, gap: 12, padding: 24 } });
