import { useEffect, useState } from "react";
import type { ConversationId, Message } from "@parleychat/client";
import { amended } from "../base/amended.ts";
import { fileKinds } from "../uploads/attached.ts";
import { useLive } from "../state/live.ts";

const readMax = 500; // the SDK's limit for one read

interface Found {
  /** The messages with attachments, newest first. */
  readonly messages: readonly Message[];
  /** The oldest sequence number that has been read. */
  readonly from: number;
  readonly complete: boolean;
}

/**
 * Reads a conversation backwards for its attachments, for as long as `wanted` asks for more. The server
 * has no index of them, and could have none for an encrypted conversation.
 */
export function useAttachments(id: ConversationId, wanted: (found: Found) => boolean): Found & { status: "idle" | "reading" | "failed" } {
  const { client } = useLive("connection");
  const [found, setFound] = useState<Found>(() => ({ messages: [], from: (client.conversation(id)?.last ?? 0) + 1, complete: false }));
  const [failed, setFailed] = useState(false);
  const reading = !found.complete && wanted(found);
  const online = client.connection.status === "online";

  useEffect(
    () =>
      client.on("amended", (e) => {
        if (e.id === id) setFound((now) => ({ ...now, messages: amended(now.messages, e.items) }));
      }),
    [client, id],
  );

  useEffect(() => {
    if (!reading) return;
    let stale = false;
    setFailed(false);
    client.history(id, { before: found.from, limit: readMax }).then(
      (page) => {
        if (stale) return;
        if (page.partial && page.from >= found.from) return setFailed(true);
        const more = page.items.filter((i): i is Message => i.type === "message" && !i.deleted && fileKinds.has(i.kind)).reverse();
        setFound((now) => ({ messages: [...now.messages, ...more], from: page.from, complete: !page.before }));
      },
      () => {
        if (!stale) setFailed(true);
      },
    );
    return () => {
      stale = true;
    };
  }, [client, id, reading, found.from, online]);

  return { ...found, status: !reading ? "idle" : failed ? "failed" : "reading" };
}
