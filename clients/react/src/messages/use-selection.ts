import { useEffect, useState } from "react";
import type { ConversationId, Message } from "@parleychat/client";
import { amended } from "../base/amended.ts";
import { t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { toast } from "../ui/Toasts.tsx";

const most = 100;

/** Keeps the selected messages of a conversation, oldest first. They follow edits, and leave the selection when they are deleted. */
export function useSelection(id: ConversationId) {
  const { client } = useLive();
  const [selected, setSelected] = useState<readonly Message[]>([]);
  useEffect(
    () =>
      client.on("amended", (e) => {
        if (e.id === id) setSelected((now) => (now.length > 0 ? amended(now, e.items) : now));
      }),
    [client, id],
  );
  const toggle = (m: Message) => {
    const others = selected.filter((s) => s.seq !== m.seq);
    if (others.length < selected.length) setSelected(others);
    else if (selected.length >= most)
      toast(t("You can select up to {count} message.|You can select up to {count} messages.", { count: most }));
    else setSelected([...selected, m].sort((a, b) => a.seq - b.seq));
  };
  return { selected, toggle, clear: () => setSelected([]) };
}
