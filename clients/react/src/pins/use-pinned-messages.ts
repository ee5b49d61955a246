import { useEffect, useState } from "react";
import type { Message } from "@parleychat/client";
import { useProvided } from "../state/live.ts";
import { useConversationId } from "../state/use-conversation-id.ts";

const none: readonly never[] = [];

/** Returns the pinned messages that the user can read, with the newest pin first. They follow edits and deletions. */
export function usePinnedMessages(conversation: string | null | undefined): readonly Message[] {
  const { id } = useConversationId(conversation);
  const client = useProvided(id, "connection")?.client;
  const pins: readonly number[] = client?.conversation(id)?.pinnedMessages ?? none;
  const online = client?.connection.status === "online";
  const [loaded, setLoaded] = useState<{ client: unknown; id: string; messages: readonly Message[] }>();

  useEffect(() => {
    if (!client || pins.length === 0) return setLoaded(undefined);
    let latest = 0;
    const load = async () => {
      const request = ++latest;
      const messages = await client.pinnedMessages(id).catch(() => undefined); // repeated after the next connection
      if (messages && request === latest) setLoaded({ client, id, messages });
    };
    void load();
    const stop = client.on("amended", (e) => {
      if (e.id === id && (e.again || e.items.some((item) => item.type !== "message" || pins.includes(item.seq)))) void load();
    });
    return () => {
      latest++;
      stop();
    };
  }, [client, id, pins.join(), online]);

  return loaded && loaded.client === client && loaded.id === id && pins.length > 0 ? loaded.messages : none;
}
