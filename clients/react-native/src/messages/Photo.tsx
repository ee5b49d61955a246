import type { Attachment, ConversationId } from "@parleychat/client";
import { t, thumbnailOf } from "@parleychat/react/internal";
import { createContext, useContext } from "react";
import { Image, Pressable, StyleSheet } from "react-native";
import { useColors } from "../ui/theme.ts";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";
import { useDownload } from "./use-download.ts";

/** Opens the viewer at a photo. */
export const ViewPhotoContext = createContext<(photo: Attachment) => void>(() => {});

interface Props {
  conversation: ConversationId;
  attachment: Attachment;
  /** Makes it a square of half the width. */
  tiled: boolean;
  onLongPress: (() => void) | undefined;
}

/** A photo of a message or a draft. A tap enlarges it, or retries a download that failed. */
export function Photo({ conversation, attachment, tiled, onLongPress }: Props) {
  const colors = useColors();
  const { uri, failed, fail, retry } = useDownload(conversation, attachment.media);
  const view = useContext(ViewPhotoContext);
  const thumbnail = thumbnailOf(attachment);
  const { width, height } = attachment;
  const ratio = width && height ? Math.min(2.5, Math.max(0.75, width / height)) : 4 / 3; // a long one is cropped
  const size = tiled ? { width: "49%" as const, aspectRatio: 1 } : { width: "100%" as const, aspectRatio: ratio };
  return (
    <Pressable
      role="button"
      aria-label={failed ? `${t("Couldn’t load this file.")} ${t("Try again")}` : t("View photo")}
      aria-busy={!uri && !failed}
      style={[layout.center, styles.photo, size, { backgroundColor: colors.quote }]}
      onPress={failed ? retry : () => view(attachment)}
      onLongPress={onLongPress}
    >
      {!!thumbnail && !uri && <Image source={{ uri: thumbnail }} blurRadius={2} style={layout.cover} />}
      {!!uri && <Image source={{ uri }} resizeMethod="resize" accessibilityIgnoresInvertColors style={layout.cover} onError={fail} />}
      {failed && (
        <Label size={13} centered style={[styles.failure, { backgroundColor: colors.chip }]}>
          {t("Couldn’t load this file")}
        </Label>
      )}
    </Pressable>
  );
}

const styles = StyleSheet.create({
  photo: { borderRadius: 10, overflow: "hidden" },
  failure: { paddingVertical: 4, paddingHorizontal: 10, borderRadius: 12 },
});
