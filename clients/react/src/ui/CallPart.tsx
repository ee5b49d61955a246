import type { Conversation } from "@parleychat/client";
import { useLive } from "../state/live.ts";

/** CallPart renders a conversation's call buttons or banner, if the app has calls. */
export function CallPart({ part, conversation }: { part: "Buttons" | "Banner"; conversation: Conversation }) {
  const Found = useLive("call parts").callParts?.[part];
  return Found ? <Found conversation={conversation} /> : null;
}
