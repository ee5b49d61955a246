import { useEffect, useState } from "react";
import type { ConversationId, Item, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { summary } from "../text/summary.ts";

/** Returns a thread's root in one line, for a list of threads. */
export function useRootText(id: ConversationId, root: number): string {
  const live = useLive("connection", "people");
  const online = live.client.connection.status === "online";
  const [message, setMessage] = useState<Message | null>();
  useEffect(() => {
    const find = (items: readonly Item[]) => items.find((item): item is Message => item.type === "message" && item.seq === root);
    live.client.history(id, { after: root - 1, limit: 1 }).then(
      (page) => setMessage(find(page.items) ?? null),
      () => setMessage(null),
    );
    return live.client.on("amended", (e) => {
      if (e.id === id) setMessage((now) => find(e.items) ?? now);
    });
  }, [live, id, root, online]);
  if (message) return summary(message, live);
  return message === null ? t("Original message unavailable") : t("Loading…");
}
