import { useEffect, useState } from "react";
import type { ConversationId } from "@parleychat/client";
import { useLive } from "./live.ts";

/** Returns a conversation, and fetches it if the device does not have it. `missing` is set once the server has not returned it. */
export function useKnown(id: ConversationId) {
  const { client } = useLive(id, "connection");
  const [missing, setMissing] = useState(!id);
  const known = !!client.conversation(id);
  const online = client.connection.status === "online";
  useEffect(() => {
    if (id && !known && online)
      void client
        .history(id, { limit: 1 })
        .catch(() => undefined)
        .then(() => setMissing(!client.conversation(id)));
  }, [client, id, known, online]);
  return { conversation: client.conversation(id), missing };
}
