import type { ConversationId } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { useMessage } from "../state/use-message.ts";
import { summary } from "../text/summary.ts";

/** Returns a thread's root in one line, for a list of threads. */
export function useRootText(id: ConversationId, root: number): string {
  const live = useLive("people");
  const message = useMessage(id, root);
  if (message) return summary(message, live);
  return message === null ? t("Original message unavailable") : t("Loading…");
}
