import type { ComponentProps } from "react";
import { chunk } from "../ui/chunk.ts";
import type * as Voice from "./VoiceNote.tsx";

const useVoice = chunk(() => import("./VoiceNote.tsx"));

/** Holds the player's place until its code has arrived. The service worker stores that, so it also plays offline. */
export function VoiceNote(props: ComponentProps<typeof Voice.VoiceNote>) {
  const voice = useVoice(true);
  if (voice) return <voice.VoiceNote {...props} />;
  return (
    <div className="voice">
      <span className="file-icon" />
    </div>
  );
}
