import { useEffect, useState } from "react";
import type { ConversationId, Item, Message } from "@parleychat/client";
import { useLive } from "./live.ts";

/** Returns one message and follows its changes: undefined while it loads or without `seq`, and null if it is unavailable. */
export function useMessage(id: ConversationId, seq: number | undefined): Message | null | undefined {
  const { client } = useLive("connection");
  const online = client.connection.status === "online";
  const key = `${id} ${seq}`;
  const [found, setFound] = useState<{ key: string; message: Message | null }>();
  useEffect(() => {
    if (!seq) return;
    let current = true;
    const isIt = (item: Item) => (item.type === "message" ? item.seq === seq : item.from <= seq && seq <= item.to);
    const take = (item?: Item) => current && setFound({ key, message: item?.type === "message" ? item : null });
    client.history(id, { after: seq - 1, limit: 1 }).then(
      (page) => take(page.items.find(isIt)),
      () => take(),
    );
    const unsubscribe = client.on("amended", (e) => e.id === id && e.items.filter(isIt).forEach(take));
    return () => {
      current = false;
      unsubscribe();
    };
  }, [client, key, online]);
  return found?.key === key ? found.message : undefined;
}
