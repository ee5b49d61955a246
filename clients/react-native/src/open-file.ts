import type { Attachment, ConversationId } from "@parleychat/client";
import type { HostClient } from "@parleychat/client/host";
import { File } from "expo-file-system";
import { Linking, Platform, Share } from "react-native";
import { urlOf } from "./paths.ts";

/** Expo has this method from SDK 58. */
type Previewable = File & { preview?(options: { title: string }): Promise<void> };

/** Shows an attachment in the system's viewer. With Expo 57, iOS shows its share sheet, and Android its browser. */
export async function openFile(client: HostClient, id: ConversationId, { media, name }: Attachment): Promise<void> {
  if (Platform.OS === "android" && !(File.prototype as Previewable).preview) return Linking.openURL(await client.url(id, media, name));
  const file: Previewable = new File(urlOf((await client.download(id, media)).path));
  await (file.preview ? file.preview({ title: name }) : Share.share({ url: file.uri }));
}
