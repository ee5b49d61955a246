import { useLayoutEffect } from "react";
import type { Conversation } from "@parleychat/client";
import { typingText } from "./typing-text.ts";
import { useLive } from "../state/live.ts";
import { useTyping } from "./use-typing.ts";

/** TypingLine stands under the messages while somebody writes. */
export function TypingLine({ conversation: c, grown }: { conversation: Conversation; grown: () => void }) {
  const live = useLive();
  const typing = useTyping(c.id);
  useLayoutEffect(() => { if (typing.length > 0) grown(); }, [typing.length > 0]);
  if (typing.length === 0) return null;
  return (
    <div className="typing-line" aria-hidden="true">
      <span className="dots"><i /><i /><i /></span>
      {c.kind === "group" && <span className="one-line">{typingText(c, typing, live)}</span>}
    </div>
  );
}
