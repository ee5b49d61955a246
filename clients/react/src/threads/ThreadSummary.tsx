import type { Conversation, Message } from "@parleychat/client";
import { listTime } from "../base/format.ts";
import { formatBadge, t } from "../base/i18n.ts";
import { unreadIn } from "../base/thread.ts";
import { useLive } from "../state/live.ts";
import { Avatar } from "../ui/Avatar.tsx";
import { Icon } from "../ui/Icon.tsx";
import { Mentioned } from "../ui/Mentioned.tsx";
import { Part } from "../ui/parts.tsx";
import { repliesText } from "./thread-texts.ts";

/** ThreadSummary leads from a root, or from a reply in the timeline, to its thread. */
export function ThreadSummary({ message, conversation, open }: { message: Message; conversation: Conversation; open: () => void }) {
  const live = useLive();
  const { replies } = message;
  const { count: unread = 0, mentions } = unreadIn(conversation, message.seq) ?? {};
  return (
    <div className="thread-line">
      <Part part="ThreadSummary" message={message} conversation={conversation} unread={unread} open={open}>
        <button className="thread-summary" onClick={open}>
          <span className="thread-authors">
            {replies?.authors.length ? (
              replies.authors.map((user) => <Avatar key={user} {...live.person(user)} id={user} />)
            ) : (
              <Icon name="thread" />
            )}
          </span>
          <span>{replies ? repliesText(replies.count) : t("View thread")}</span>
          {/* For an imported reply, lastAt is the time of the import. */}
          {replies?.lastAt && !message.importedAt && <time>{listTime(replies.lastAt.getTime())}</time>}
          {!!mentions && <Mentioned />}
          {unread > 0 && (
            <span className="badge">
              {formatBadge(unread)}
              <span className="hidden-text"> {t("unread")}</span>
            </span>
          )}
        </button>
      </Part>
    </div>
  );
}
