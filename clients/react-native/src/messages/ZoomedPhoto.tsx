import { ReactNativeZoomableView } from "@openspacelabs/react-native-zoomable-view";
import type { Attachment, ConversationId } from "@parleychat/client";
import { t, thumbnailOf } from "@parleychat/react/internal";
import { useState } from "react";
import { Image, StyleSheet, View } from "react-native";
import { TextButton } from "../ui/buttons.tsx";
import { useDownload } from "./use-download.ts";

const swipeMin = 60; // points
/** A taller picture opens at its top, and as wide as the screen. */
const ratioMax = 2.5;

interface Props {
  conversation: ConversationId;
  photo: Attachment;
  /** Called with 1 for the photo to the right, and with -1 for that to the left. */
  swiped: (step: number) => void;
}

/** A photo that fills its parent. Two fingers or a double tap zoom it. */
export function ZoomedPhoto({ conversation, photo, swiped }: Props) {
  const { uri, failed, fail, retry } = useDownload(conversation, photo.media);
  const [frame, setFrame] = useState({ width: 0, height: 0 });
  const ratio = photo.width && photo.height ? photo.height / photo.width : frame.height / frame.width;
  const width = ratio > ratioMax ? frame.width : Math.min(frame.width, frame.height / ratio);
  const height = width * ratio;
  const source = uri || thumbnailOf(photo);
  return (
    <View style={styles.frame} onLayout={({ nativeEvent }) => setFrame(nativeEvent.layout)}>
      {width > 0 && (
        <ReactNativeZoomableView
          key={frame.width}
          minZoom={1}
          maxZoom={Math.max(4, (photo.width ?? 0) / width)}
          zoomStep={1}
          contentWidth={width}
          contentHeight={height}
          initialOffsetY={Math.max(0, height - frame.height) / 2}
          visualTouchFeedbackEnabled={false}
          onShiftingEnd={(_, { dx, dy }, { zoomLevel }) => {
            if (zoomLevel <= 1 && Math.abs(dx) > Math.max(swipeMin, Math.abs(dy))) swiped(-Math.sign(dx));
          }}
        >
          {!!source && (
            <Image
              source={{ uri: source }}
              resizeMode="contain"
              accessibilityIgnoresInvertColors
              style={{ width, height }}
              onError={fail}
            />
          )}
        </ReactNativeZoomableView>
      )}
      {failed && <TextButton label={`${t("Couldn’t load this file.")} ${t("Try again")}`} color="white" onPress={retry} />}
    </View>
  );
}

const styles = StyleSheet.create({ frame: { flex: 1, alignSelf: "stretch" } });
