import { offlineText, t, useDisconnected, useLive, useToasts } from "@parleychat/react/internal";
import { useEffect, type ReactNode } from "react";
import { AccessibilityInfo, StyleSheet, View } from "react-native";
import { IconButton, TextButton } from "./buttons.tsx";
import { useColors } from "./theme.ts";
import { Label } from "./Label.tsx";
import { layout } from "./layout.ts";

/** A line across the screen, with its buttons. Screen readers announce an urgent one. */
export function Banner({ text, urgent, children }: { text: string; urgent?: boolean; children?: ReactNode }) {
  const colors = useColors();
  useEffect(() => {
    if (urgent) AccessibilityInfo.announceForAccessibility(text);
  }, [urgent, text]);
  return (
    <View style={[layout.row, styles.banner, { backgroundColor: urgent ? colors.dangerSoft : colors.warnSoft }]}>
      <View style={[layout.lines, styles.text]}>
        <Label size={13} color={urgent ? colors.danger : colors.warn}>
          {text}
        </Label>
      </View>
      {children}
    </View>
  );
}

/** Reports a lost connection, the client's faults, and actions that failed. */
export function Banners() {
  const live = useLive("connection", "news");
  const { status, error, paused } = live.client.connection;
  const disconnected = useDisconnected(paused ? "online" : status);
  const toasts = useToasts(true);
  const { warn } = useColors();
  return (
    <>
      {disconnected && (
        <Banner text={status === "connecting" ? t("Connecting…") : offlineText(error?.code)}>
          <TextButton label={t("Retry now")} color={warn} disabled={status !== "offline"} onPress={() => live.client.reconnect()} />
        </Banner>
      )}
      {live.news.map(({ id, text, tone }) => (
        <Banner key={id} text={text} urgent={tone === "danger"}>
          <IconButton icon="close" label={t("Dismiss")} onPress={() => live.putAway(id)} />
        </Banner>
      ))}
      {toasts.map(({ id, text }) => (
        <Banner key={id} text={text} urgent />
      ))}
    </>
  );
}

const styles = StyleSheet.create({
  banner: { paddingStart: 16, paddingEnd: 8 },
  text: { paddingVertical: 8 },
});
