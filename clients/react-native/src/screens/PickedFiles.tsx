import { t } from "@parleychat/react/internal";
import { Image, Pressable, ScrollView, StyleSheet, View } from "react-native";
import { nameOf, urlOf } from "../paths.ts";
import type { PickedFile } from "../picked-file.ts";
import { Icon } from "../ui/Icon.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";

/** Previews of the files that the next message will carry. A tap removes one. */
export function PickedFiles({ files, remove }: { files: readonly PickedFile[]; remove: (index: number) => void }) {
  const colors = useColors();
  return (
    <ScrollView horizontal keyboardShouldPersistTaps="handled" contentContainerStyle={styles.strip}>
      {files.map(({ file: { path }, name = nameOf(path), type }, i) => (
        <Pressable
          key={i}
          role="button"
          aria-label={t("Remove {name}", { name })}
          style={[layout.center, styles.file, { backgroundColor: colors.bgSunken }]}
          onPress={() => remove(i)}
        >
          {type?.startsWith("image/") ? (
            <Image source={{ uri: path.startsWith("/") ? urlOf(path) : path }} resizeMethod="resize" style={layout.cover} />
          ) : (
            <Label size={11} centered numberOfLines={2}>
              {name}
            </Label>
          )}
          <View style={[styles.cross, { backgroundColor: colors.bgRaised }]}>
            <Icon name="close" size={14} color={colors.ink} />
          </View>
        </Pressable>
      ))}
    </ScrollView>
  );
}

const styles = StyleSheet.create({
  strip: { gap: 8, paddingHorizontal: 12, paddingTop: 10 },
  file: { width: 72, height: 72, borderRadius: 10, overflow: "hidden" },
  cross: { position: "absolute", top: 4, end: 4, padding: 3, borderRadius: 10 },
});
