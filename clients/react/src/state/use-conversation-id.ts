import { useEffect, useMemo, useState } from "react";
import type { Client, ConversationId } from "@parleychat/client";
import { idOf } from "../base/conversation-id.ts";
import { useProvided } from "./live.ts";

const prefix = "external:";

/**
 * Resolves a conversation's ID, or `external:` and its external ID. `id` is "" while the lookup is pending, and if the
 * user has no such conversation. One that the backend creates later is found when it arrives.
 */
export function useConversationId(reference: string | null | undefined): { id: ConversationId; pending: boolean } {
  const name = reference?.startsWith(prefix) ? reference.slice(prefix.length) : "";
  const client = useProvided(...(name ? ["list", "connection"] : []))?.client;
  const all = name ? client?.conversations() : undefined;
  const listed = useMemo(() => all?.find((c) => c.externalId === name && !c.left)?.id, [all, name]);
  const [result, setResult] = useState<{ client: Client; name: string; id: ConversationId }>();
  const found = result?.client === client && result?.name === name ? result.id : undefined;
  const online = client?.connection.status === "online";

  useEffect(() => {
    if (!client || !name) return;
    if (listed) return setResult({ client, name, id: listed }); // it stays open when the user is removed
    if (found || !online) return;
    let stale = false;
    void client
      .findConversation(name)
      .catch(() => undefined)
      .then((c) => {
        if (!stale) setResult({ client, name, id: c?.id ?? "" });
      });
    return () => {
      stale = true;
    };
  }, [client, name, listed, online]);

  const id = name ? (listed ?? found) : idOf(reference);
  return { id: id ?? "", pending: id === undefined };
}
