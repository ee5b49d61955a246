import { useFeatures } from "./features.ts";
import { useLive } from "./live.ts";

/** Reports whether both the app and the server let the user start conversations. It is false until the server has said so. */
export function useMayCreate(): boolean {
  const { lastOnline } = useLive("connection");
  const offers = useFeatures();
  return offers("newConversations") && !!lastOnline && !lastOnline.cannotCreate;
}
