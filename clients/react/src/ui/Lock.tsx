import type { ReactNode } from "react";
import type { Conversation } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { Icon } from "./Icon.tsx";

/** Puts a lock after the name of an encrypted conversation. */
export function WithLock({ conversation, children }: { conversation: Conversation; children: ReactNode }) {
  if (!conversation.encrypted) return <>{children}</>;
  return (
    <span className="with-mark">
      {children}
      <Icon name="lock" />
      <span className="hidden-text">{t("end-to-end encrypted")}</span>
    </span>
  );
}
