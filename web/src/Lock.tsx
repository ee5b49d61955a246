import type { ComponentChildren } from "preact";
import type { Conversation } from "@parleychat/client";
import { Icon } from "./Icon.tsx";

/** Puts a lock after the name of an encrypted conversation. */
export function WithLock({ conversation, children }: { conversation: Conversation; children: ComponentChildren }) {
  if (!conversation.encrypted) return <>{children}</>;
  return <span class="with-mark">{children}<Icon name="lock" /><span class="hidden-text">end-to-end encrypted</span></span>;
}
