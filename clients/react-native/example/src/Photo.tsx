import { useClient, useConnection, type HostClient } from "@parleychat/react-native";
import { launchImageLibraryAsync } from "expo-image-picker";
import { useEffect, useState } from "react";
import { Image } from "react-native";
import { styles } from "./styles";

/** Lets the user pick a photo, and sends it in the format of docs/features/attachments.md, which the messenger also shows. */
export async function sendPhoto(client: HostClient, id: string): Promise<void> {
  const photo = (await launchImageLibraryAsync({ quality: 0.8 })).assets?.[0];
  if (!photo) return;
  const { uri, width, height, mimeType: type = "image/jpeg", fileSize: size = 0 } = photo;
  const media = await client.upload(id, { path: uri }, { type });
  const data = new TextEncoder().encode(JSON.stringify({ files: [{ kind: "image", type, size, width, height }] }));
  await client.send(id, { kind: "image", data }, { media: [media] });
}

export function Photo({ conversation, media }: { conversation: string; media: string }) {
  const client = useClient();
  const online = useConnection().status === "online";
  const [uri, setUri] = useState<string>();
  useEffect(() => {
    if (!uri) client?.url(conversation, media).then(setUri, () => undefined); // tried again when the connection is back
  }, [client, conversation, media, online, uri]);
  return <Image accessibilityLabel="Photo" style={styles.photo} source={uri ? { uri } : undefined} />;
}
