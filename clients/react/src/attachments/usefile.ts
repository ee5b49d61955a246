import { useEffect, useState } from "react";
import type { ConversationId, MediaId } from "@parleychat/client";
import type { Live } from "../state/live.ts";

const triesMax = 3;

/** useFile is the address of a file, once it is known. One that expired is asked for again. */
export function useFile(live: Live, id: ConversationId, media: MediaId | undefined): { url: string; missing: boolean; failed: () => void } {
  const [url, setUrl] = useState("");
  const [tries, setTries] = useState(1);
  const [missing, setMissing] = useState(false);
  const online = live.client.connection.status === "online";
  useEffect(() => {
    if (!media || url) return;
    let over = false;
    live.files.url(id, media).then((u) => { if (!over) { setUrl(u); setMissing(false); } }, () => { if (!over) setMissing(true); });
    return () => { over = true; };
  }, [live, id, media, tries, online]);
  const failed = () => {
    setUrl("");
    if (media) live.files.expired(media);
    if (tries < triesMax) setTries(tries + 1);
    else setMissing(true);
  };
  return { url, missing, failed };
}
