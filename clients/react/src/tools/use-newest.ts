import { useEffect, useState } from "react";
import type { Client, ConversationId, Timeline } from "@parleychat/client";

/** How many of the newest messages an assistant's backend reads. */
const pageSize = 100;
/** The waiting calls of a conversation share one timeline. */
const shared = new WeakMap<Client, Map<ConversationId, { timeline: Timeline; readers: number }>>();

/** Returns a timeline of a conversation's newest messages while `wanted` is set, and renders when it changes. */
export function useNewest(client: Client, id: ConversationId, wanted: boolean): Timeline | undefined {
  const [state, setState] = useState<{ timeline: Timeline }>();
  useEffect(() => {
    if (!wanted) return;
    if (!shared.has(client)) shared.set(client, new Map());
    const open = shared.get(client)!;
    const entry = open.get(id) ?? { timeline: client.timeline(id, { pageSize }), readers: 0 };
    const { timeline } = entry;
    open.set(id, entry);
    entry.readers++;
    const unsubscribe = timeline.subscribe(() => setState({ timeline }));
    setState({ timeline });
    return () => {
      unsubscribe();
      setState(undefined);
      if (--entry.readers > 0) return;
      open.delete(id);
      timeline.close();
    };
  }, [client, id, wanted]);
  return state?.timeline;
}
