import type { KeyboardEvent } from "react";
import type { Conversation, ConversationId } from "@parleychat/client";
import { listTime, sentAt } from "../base/format.ts";
import { formatBadge, t } from "../base/i18n.ts";
import { inputKey, unreadIn, type ThreadTarget } from "../base/thread.ts";
import { useLive } from "../state/live.ts";
import { useMessage } from "../state/use-message.ts";
import { summary } from "../text/summary.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { Mentioned } from "../ui/Mentioned.tsx";
import { repliesText } from "./thread-texts.ts";
import { useMyThreads, type MyThread } from "./use-my-threads.ts";
import { useRootText } from "./use-root-text.ts";

interface Props {
  filter: ((conversation: Conversation) => boolean) | undefined;
  current: ThreadTarget | null;
  go: (id: ConversationId) => void;
  /** Moves the focus between the rows. */
  keys: (e: KeyboardEvent<HTMLElement>) => void;
}

/** MyThreads lists the threads that the user follows, each with its newest reply, in place of the conversations. */
export function MyThreads({ filter, current, go, keys }: Props) {
  const { threads, loading, partial, more } = useMyThreads(filter);
  const settled = partial ? t("Some threads couldn’t be loaded.") : threads.length === 0 && t("Threads that you follow appear here.");
  const status = loading ? t("Loading…") : settled;
  return (
    <section className="hits my-threads" aria-label={t("Threads")} onKeyDown={keys}>
      <ul>
        {threads.map((thread) => (
          <ThreadRow key={inputKey(thread.conversation.id, thread.root)} thread={thread} current={current} go={go} />
        ))}
      </ul>
      {status && (
        <p className="empty" role="status">
          {status}
        </p>
      )}
      {more && (
        <button className="button plain small" onClick={more}>
          {t("Show more")}
        </button>
      )}
    </section>
  );
}

function ThreadRow({ thread: { conversation: c, root, last, count }, current, go }: Pick<Props, "current" | "go"> & { thread: MyThread }) {
  const live = useLive("people");
  const face = live.face(c);
  const rootText = useRootText(c.id, root);
  const reply = useMessage(c.id, last <= c.last ? last : undefined);
  const unread = unreadIn(c, root);
  function open() {
    live.requestThread({ conversation: c.id, root });
    go(c.id);
  }
  return (
    <li>
      <button className="hit" aria-current={(current?.conversation === c.id && current.root === root) || undefined} onClick={open}>
        <Avatar {...face} size="medium" />
        <span className="text">
          <span className="line">
            <bdi className="name one-line">{face.name}</bdi>
            {reply && <time>{listTime(sentAt(reply))}</time>}
          </span>
          <bdi className="root-text one-line">{rootText}</bdi>
          <span className="excerpt one-line">
            {reply ? (
              <>
                <bdi>{live.name(reply.from)}</bdi>: <bdi>{summary(reply, live)}</bdi>
              </>
            ) : (
              "\u00a0"
            )}
          </span>
          <span className="line">
            <span className="reply-count">{count && repliesText(count)}</span>
            {!!unread?.mentions && <Mentioned />}
            {unread && (
              <span className="badge">
                {formatBadge(unread.count)}
                <span className="hidden-text"> {t("unread")}</span>
              </span>
            )}
          </span>
        </span>
      </button>
    </li>
  );
}
