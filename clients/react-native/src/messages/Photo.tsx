import type { Attachment, ConversationId, MediaId } from "@parleychat/client";
import type { HostClient } from "@parleychat/client/host";
import { t, thumbnailOf, useLive } from "@parleychat/react/internal";
import { useEffect, useState } from "react";
import { Image, Pressable, ScrollView, StyleSheet, View } from "react-native";
import { urlOf } from "../paths.ts";
import { IconButton } from "../ui/buttons.tsx";
import { useColors } from "../ui/theme.ts";
import { Dialog } from "../ui/Dialog.tsx";
import { Label } from "../ui/Label.tsx";
import { layout } from "../ui/layout.ts";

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
  const [enlarged, setEnlarged] = useState(false);
  const thumbnail = thumbnailOf(attachment);
  const { width, height } = attachment;
  const ratio = width && height ? Math.min(2.5, Math.max(0.75, width / height)) : 4 / 3; // a long one is cropped
  const size = tiled ? { width: "49%" as const, aspectRatio: 1 } : { width: "100%" as const, aspectRatio: ratio };
  return (
    <>
      <Pressable
        role="button"
        aria-label={failed ? `${t("Couldn’t load this file.")} ${t("Try again")}` : t("View photo")}
        aria-busy={!uri && !failed}
        style={[layout.center, styles.photo, size, { backgroundColor: colors.quote }]}
        onPress={failed ? retry : () => setEnlarged(!!uri)}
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
      {enlarged && !!uri && <Viewer uri={uri} close={() => setEnlarged(false)} />}
    </>
  );
}

function Viewer({ uri, close }: { uri: string; close: () => void }) {
  return (
    <Dialog label={t("Photo")} backgroundColor="black" close={close}>
      <View style={styles.close}>
        <IconButton icon="close" label={t("Close")} color="white" onPress={close} />
      </View>
      <ScrollView maximumZoomScale={4} style={styles.viewer} contentContainerStyle={layout.fill}>
        <Image source={{ uri }} resizeMode="contain" accessibilityIgnoresInvertColors style={layout.fill} />
      </ScrollView>
    </Dialog>
  );
}

/** Returns the URL of a file in the client's cache. A download that failed starts again when the connection is back. */
function useDownload(conversation: ConversationId, media: MediaId) {
  const client = useLive("connection").client as HostClient;
  const online = client.connection.status === "online";
  const [state, setState] = useState({ uri: "", failed: false });
  const [attempts, setAttempts] = useState(0);
  const fail = () => setState({ uri: "", failed: true });
  function retry() {
    setState({ uri: "", failed: false });
    setAttempts(attempts + 1);
  }
  useEffect(() => {
    const stop = new AbortController();
    client.download(conversation, media, { signal: stop.signal }).then(
      ({ path }) => stop.signal.aborted || setState({ uri: urlOf(path), failed: false }),
      () => stop.signal.aborted || fail(),
    );
    return () => stop.abort();
  }, [client, conversation, media, attempts]);
  useEffect(() => {
    if (online && state.failed) retry();
  }, [online]);
  return { ...state, fail, retry };
}

const styles = StyleSheet.create({
  photo: { borderRadius: 10, overflow: "hidden" },
  failure: { paddingVertical: 4, paddingHorizontal: 10, borderRadius: 12 },
  close: { alignSelf: "flex-end", marginHorizontal: 12 },
  viewer: { alignSelf: "stretch" },
});
