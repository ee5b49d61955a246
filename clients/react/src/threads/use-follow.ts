import { useEffect, useState } from "react";
import type { Conversation, Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { may } from "../base/may.ts";
import { inputKey } from "../base/thread.ts";
import { useLive } from "../state/live.ts";
import { useThreadRoot } from "../state/open-thread.ts";
import { attempt } from "../ui/Toasts.tsx";

/** Returns the button that follows or unfollows the enclosing panel's thread, if the user can. */
export function useFollow(c: Conversation, root: Message | undefined) {
  const { client } = useLive("connection");
  const thread = useThreadRoot(c.id);
  const key = inputKey(c.id, thread);
  const [fetched, setFetched] = useState<{ key: string; following: boolean }>();
  const [toggles, setToggles] = useState(0);
  // Without the root, only the server has the summary. A new message can make the user follow again.
  const fetches = !root && may.followThread(c) && client.connection.status === "online";
  useEffect(() => {
    if (!thread || !fetches) return;
    let current = true;
    client.threadSummary(c.id, thread).then(
      ({ following }) => {
        if (current) setFetched({ key, following });
      },
      () => undefined, // it is fetched again after reconnecting
    );
    return () => {
      current = false;
    };
  }, [client, key, fetches, c.last, toggles]);

  const summary = !root && fetched?.key === key ? fetched : root?.replies;
  if (!thread || !summary || !may.followThread(c)) return undefined;
  const { following } = summary;
  return {
    following,
    label: following ? t("Unfollow") : t("Follow"),
    toggle: () => void attempt(client.followThread(c.id, thread, !following).then(() => setToggles((n) => n + 1))),
  };
}
