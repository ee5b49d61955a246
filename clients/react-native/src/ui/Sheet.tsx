import { t } from "@parleychat/react/internal";
import type { ReactNode } from "react";
import { KeyboardAvoidingView, Pressable, ScrollView, StyleSheet, View } from "react-native";
import { Avatar } from "./Avatar.tsx";
import { IconButton } from "./buttons.tsx";
import { Dialog } from "./Dialog.tsx";
import { Label } from "./Label.tsx";
import { layout } from "./layout.ts";
import { useColors } from "./theme.ts";

/** A dialog with a title and content that scrolls. It stays above the keyboard. */
export function Sheet({ title, close, footer, children }: { title: string; close: () => void; footer?: ReactNode; children: ReactNode }) {
  const { bgRaised, scrim } = useColors();
  return (
    <Dialog label={title} backgroundColor={scrim} close={close}>
      <KeyboardAvoidingView behavior="padding" style={styles.frame}>
        <View style={[styles.sheet, { backgroundColor: bgRaised }]}>
          <View style={[layout.row, styles.header]}>
            <View style={layout.lines}>
              <Label role="heading" size={18} bold>
                {title}
              </Label>
            </View>
            <IconButton icon="close" label={t("Close")} onPress={close} />
          </View>
          <ScrollView keyboardShouldPersistTaps="handled">{children}</ScrollView>
          {footer}
        </View>
      </KeyboardAvoidingView>
    </Dialog>
  );
}

interface RowProps {
  face: { id: string; name: string; picture: string };
  heading: string;
  text: string;
  onPress: () => void;
  /** Shown at the end of the row. */
  children: ReactNode;
}

/** A message in a sheet's list. */
export function SheetRow({ face, heading, text, onPress, children }: RowProps) {
  const { inkSoft } = useColors();
  return (
    <View style={[layout.row, styles.row]}>
      <Pressable role="button" style={[layout.row, layout.fill, styles.button]} onPress={onPress}>
        <Avatar {...face} size={40} />
        <View style={layout.lines}>
          <Label size={13} color={inkSoft} numberOfLines={1}>
            {heading}
          </Label>
          <Label size={15} numberOfLines={2}>
            {text}
          </Label>
        </View>
      </Pressable>
      {children}
    </View>
  );
}

const styles = StyleSheet.create({
  frame: { flex: 1, width: "92%", maxWidth: 440, justifyContent: "center", pointerEvents: "box-none" },
  sheet: { flexShrink: 1, paddingBottom: 8, borderRadius: 18, overflow: "hidden" },
  header: { padding: 6, paddingStart: 18 },
  row: { paddingHorizontal: 18 },
  button: { gap: 12, paddingVertical: 8 },
});
