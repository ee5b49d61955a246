import { useEffect, useState } from "react";
import type { ConversationId } from "@parleychat/client";
import { formatBadge, t } from "../base/i18n.ts";
import { useLive } from "../state/live.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { Dialog } from "../ui/Dialog.tsx";
import { markThreadsRead } from "./thread-actions.ts";
import { useRootText } from "./use-root-text.ts";
import type { ListedThread } from "./use-unread-threads.ts";

const pageSize = 20; // each row may have to fetch its root

interface Props {
  threads: readonly ListedThread[];
  go: (id: ConversationId) => void;
  close: () => void;
}

export function UnreadThreadsDialog({ threads, go, close }: Props) {
  const live = useLive();
  const [shown, setShown] = useState(pageSize);
  useEffect(() => {
    if (threads.length === 0) close();
  }, [threads.length]);
  function open({ conversation, root }: ListedThread) {
    close();
    live.requestThread({ conversation: conversation.id, root });
    go(conversation.id);
  }
  const footer = (
    <button className="button plain" onClick={() => markThreadsRead(live, threads)}>
      {t("Mark all as read")}
    </button>
  );
  return (
    <Dialog title={t("Unread threads")} close={close} flush footer={footer}>
      <ul>
        {threads.slice(0, shown).map((thread) => (
          <ThreadRow key={`${thread.conversation.id} ${thread.root}`} thread={thread} open={() => open(thread)} />
        ))}
      </ul>
      {threads.length > shown && (
        <button className="button plain small" onClick={() => setShown(shown + pageSize)}>
          {t("Show more")}
        </button>
      )}
    </Dialog>
  );
}

function ThreadRow({ thread: { conversation, root, count }, open }: { thread: ListedThread; open: () => void }) {
  const face = useLive("people").face(conversation);
  const text = useRootText(conversation.id, root);
  return (
    <li>
      <button className="option" onClick={open}>
        <Avatar {...face} size="medium" />
        <span>
          <small className="one-line" dir="auto">
            {face.name}
          </small>
          <bdi className="two-lines">{text}</bdi>
        </span>
        <b className="badge">
          {formatBadge(count)}
          <span className="hidden-text"> {t("unread")}</span>
        </b>
      </button>
    </li>
  );
}
