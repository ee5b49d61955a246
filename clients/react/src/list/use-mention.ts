import { useEffect, useState } from "react";
import type { Conversation } from "@parleychat/client";
import { useLive } from "../state/live.ts";

/** Returns the sequence of a conversation's first unread mention of the user. Once all are read, it stays at the last one found. */
export function useMention(c: Conversation, wanted: boolean): number | undefined {
  const { client } = useLive("connection");
  const online = client.connection.status === "online";
  const [seq, setSeq] = useState<number>();
  useEffect(() => {
    if (!wanted || c.mentions === 0) return;
    let current = true;
    const timer = setTimeout(() => {
      client.findMention(c.id).then(
        ({ message }) => current && message && setSeq(message.seq),
        () => undefined, // the row shows the last message instead
      );
    }, 80); // not for rows that scroll past
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [client, c.id, c.mentions, wanted, online]);
  return wanted ? seq : undefined;
}
