import { useState } from "react";
import type { Conversation, ConversationId } from "@parleychat/client";
import { formatBadge, t } from "../base/i18n.ts";
import type { ThreadTarget } from "../base/thread.ts";
import { Icon } from "../ui/Icon.tsx";
import { UnreadThreadsDialog } from "../ui/on-demand.tsx";
import { useUnreadThreads } from "./use-unread-threads.ts";

interface Props {
  filter: ((conversation: Conversation) => boolean) | undefined;
  /** The open thread. Each reply to it would otherwise move the list for a moment. */
  except: ThreadTarget | null;
  go: (id: ConversationId) => void;
}

/** UnreadThreadsLine is above the conversations while a thread is unread, and opens the list of those. */
export function UnreadThreadsLine({ filter, except, go }: Props) {
  const [listing, setListing] = useState(false);
  const threads = useUnreadThreads()
    .filter(({ conversation }) => !filter || filter(conversation))
    .filter(({ conversation, root }) => conversation.id !== except?.conversation || root !== except.root);
  return (
    <>
      {threads.length > 0 && (
        <button className="archive-line" aria-haspopup="dialog" onClick={() => setListing(true)}>
          <Icon name="thread" />
          <span>{t("Unread threads")}</span>
          <span className="badge">{formatBadge(threads.length)}</span>
        </button>
      )}
      {listing && <UnreadThreadsDialog threads={threads} go={go} close={() => setListing(false)} />}
    </>
  );
}
