import type { Attachment, ConversationId } from "@parleychat/client";
import type { HostClient } from "@parleychat/client/host";
import { attempt, durationOf, kindTitle, sizeOf, t, useLive } from "@parleychat/react/internal";
import { useContext, useState } from "react";
import { StyleSheet, View } from "react-native";
import { openFile } from "../open-file.ts";
import { OptionsContext } from "./options.ts";
import { Photo } from "./Photo.tsx";
import { Tile } from "./Tile.tsx";

interface Props {
  conversation: ConversationId;
  onLongPress: (() => void) | undefined;
}

/** A larger image waits for a tap, like any other file. */
const photoBytesMax = 20_000_000;

export const isPhoto = ({ kind, size }: Attachment): boolean => kind === "image" && size <= photoBytesMax;

export function Attachments({ attachments, ...rest }: Props & { attachments: readonly Attachment[] }) {
  const photos = attachments.filter(isPhoto);
  const others = attachments.filter((attachment) => !isPhoto(attachment));
  return (
    <>
      {photos.length > 0 && (
        <View style={styles.photos}>
          {photos.map((attachment, i) => (
            <Photo key={i} attachment={attachment} tiled={photos.length > 1} {...rest} />
          ))}
        </View>
      )}
      {others.map((attachment, i) => (
        <OtherFile key={i} attachment={attachment} {...rest} />
      ))}
    </>
  );
}

function OtherFile({ conversation, attachment, onLongPress }: Props & { attachment: Attachment }) {
  const client = useLive().client as HostClient;
  const { onOpenFile } = useContext(OptionsContext);
  const [busy, setBusy] = useState(false);
  const { kind, media, name, size, duration, waveform } = attachment;
  async function open() {
    setBusy(true);
    try {
      if (onOpenFile) await onOpenFile(await client.download(conversation, media), attachment);
      else await openFile(client, conversation, attachment);
    } finally {
      setBusy(false);
    }
  }
  return (
    <Tile
      icon={kind === "audio" || kind === "video" ? "play" : "file"}
      title={waveform ? t("Voice message") : name || kindTitle(kind)}
      detail={[duration && durationOf(duration), sizeOf(size)].filter(Boolean).join(" · ")}
      busy={busy}
      onPress={() => void attempt(open())}
      onLongPress={onLongPress}
    />
  );
}

const styles = StyleSheet.create({
  photos: { flexDirection: "row", flexWrap: "wrap", justifyContent: "space-between", rowGap: 4, marginVertical: 4 },
});
