import type { LinkPreview } from "@parleychat/client";
import { attempt, linkImageUrl } from "@parleychat/react/internal";
import { Image, Linking, Pressable, StyleSheet, View } from "react-native";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useColors } from "../ui/theme.ts";

/** A link's preview, which fetches nothing. The host is never cut off, because the sender can forge the rest. */
export function LinkCard({ link, lines = 2, onLongPress }: { link: LinkPreview; lines?: number; onLongPress?: (() => void) | undefined }) {
  const { quote } = useColors();
  const uri = linkImageUrl(link);
  return (
    <Pressable
      role="link"
      style={[styles.card, { backgroundColor: quote }]}
      onPress={() => void attempt(Linking.openURL(link.url))}
      onLongPress={onLongPress}
    >
      <View style={layout.lines}>
        <Label size={12}>{link.host}</Label>
        {!!link.title && (
          <Label size={14} bold numberOfLines={lines}>
            {link.title}
          </Label>
        )}
        {!!link.description && (
          <Label size={13} numberOfLines={lines}>
            {link.description}
          </Label>
        )}
      </View>
      {!!uri && <Image aria-hidden source={{ uri }} resizeMethod="resize" style={styles.image} />}
    </Pressable>
  );
}

const styles = StyleSheet.create({
  card: { flexDirection: "row", minWidth: 200, gap: 10, marginVertical: 3, padding: 8, borderRadius: 10 },
  image: { width: 56, height: 56, borderRadius: 6 },
});
