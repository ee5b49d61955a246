import type { ConversationId, MediaId } from "@parleychat/client";
import type { HostClient } from "@parleychat/client/host";
import { useLive } from "@parleychat/react/internal";
import { useEffect, useState } from "react";
import { urlOf } from "../paths.ts";

/** Returns the URL of a file in the client's cache. A download that failed starts again when the connection is back. */
export function useDownload(conversation: ConversationId, media: MediaId) {
  const client = useLive("connection").client as HostClient;
  const online = client.connection.status === "online";
  const [state, setState] = useState({ uri: "", failed: false });
  const [attempts, setAttempts] = useState(0);
  const fail = () => setState({ uri: "", failed: true });
  function retry() {
    setState({ uri: "", failed: false });
    setAttempts(attempts + 1);
  }
  useEffect(() => {
    const stop = new AbortController();
    client.download(conversation, media, { signal: stop.signal }).then(
      ({ path }) => stop.signal.aborted || setState({ uri: urlOf(path), failed: false }),
      () => stop.signal.aborted || fail(),
    );
    return () => stop.abort();
  }, [client, conversation, media, attempts]);
  useEffect(() => {
    if (online && state.failed) retry();
  }, [online]);
  return { ...state, fail, retry };
}
