import { useContext, useEffect, useRef, useState } from "preact/hooks";
import { ActionButton } from "./ActionButton.tsx";
import { ban, deleteMessage } from "./changes.tsx";
import { contentOf, date, number } from "./format.ts";
import { MessageText } from "./MessageText.tsx";
import type { Message } from "./types.ts";
import { UserLink } from "./UserLink.tsx";
import { Attachments } from "./Attachments.tsx";
import { Name } from "./Name.tsx";
import { OnHold } from "./on-hold.ts";
import { Versions } from "./Versions.tsx";

const namedMax = 20;

/** What the author of a system message did, for the types of event that do not say it themselves. */
const verbs: Record<string, string> = {
  role: "changed the role of",
  renamed: "changed the title to",
  described: "changed the description or picture",
  policy: "changed the permissions",
  timer: "changed the timer for disappearing messages",
  frozen: "froze the conversation",
  unfrozen: "unfroze the conversation",
  pinned: "pinned a message",
  unpinned: "unpinned a message",
  encrypted: "turned on encryption",
  encryption_reset: "reset the encryption",
};

interface Props {
  conversation: string;
  message: Message;
  reported: boolean;
  sought?: boolean;
  onDeleted: () => void;
  /** Offers to ban the sender. */
  onBanned?: () => void;
  /** The message that it quotes, if that is on the page. */
  quoted?: Message;
  /** Absent within a thread. */
  onThread?: (root: number) => void;
}

export function MessageRow({ conversation, message, reported, sought, onDeleted, onBanned, quoted, onThread }: Props) {
  const { seq, from, event, thread, replies } = message;
  const held = useContext(OnHold);
  const [versions, setVersions] = useState(false);
  const row = useRef<HTMLLIElement>(null);
  useEffect(() => {
    if (!sought) return;
    row.current?.focus();
    row.current?.scrollIntoView({ block: "center" });
  }, [sought]);
  if (event) {
    const users = event.type === "left" || event.type === "joined" ? [] : (event.users ?? []);
    return (
      <li class="system soft">
        {event.by_operator ? "The operator" : <Name user={from} />} {verbs[event.type] ?? event.type}{" "}
        {event.title ? (
          <bdi>{event.title}</bdi>
        ) : (
          users.slice(0, namedMax).map((user, i) => (
            <span key={i}>
              {i > 0 && ", "}
              <Name user={user} />
            </span>
          ))
        )}
        {!event.title && users.length > namedMax && ` and ${users.length - namedMax} more`}
      </li>
    );
  }
  return (
    <li ref={row} class={reported ? "reported" : undefined} aria-current={sought || undefined} tabIndex={sought ? -1 : undefined}>
      <div>
        <p class="byline">
          <UserLink user={from} />
          <span class="soft">{date(message.imported ?? message.at)}</span>
          {message.notice && <span class="tag good">Notice</span>}
          {message.forwarded && <span class="tag">Forwarded</span>}
          {message.pinned && <span class="tag">Pinned</span>}
          {message.streaming && <span class="tag">Being written</span>}
          {message.failed && <span class="tag">Incomplete</span>}
          {message.edited && <span class="tag">Edited</span>}
          {reported && <span class="tag warn">Reported</span>}
        </p>
        {message.reply_to && (
          <p class="quote soft excerpt">
            {quoted && !quoted.deleted ? (
              <>
                <Name user={quoted.from} />: <bdi>{contentOf(quoted).text || contentOf(quoted).note}</bdi>
              </>
            ) : (
              "Answers an earlier message"
            )}
          </p>
        )}
        {message.deleted ? (
          <p class="soft">{message.moderated ? "Removed by a moderator." : "This message was deleted."}</p>
        ) : (
          <MessageText message={message} votes={message.poll ?? { voters: 0 }} />
        )}
        <Attachments conversation={conversation} message={message} />
        <div class="buttons remarks">
          {message.reactions?.map(({ emoji, count }) => (
            <span key={emoji} class="tag">
              <bdi>{emoji}</bdi> {number(count)}
            </span>
          ))}
          {message.edited && !message.deleted && (
            <button aria-expanded={versions} onClick={() => setVersions(!versions)}>
              Versions<span class="hidden-text"> of message {seq}</span>
            </button>
          )}
          {onThread && thread && <button onClick={() => onThread(thread)}>In a thread: show it</button>}
          {onThread && !!replies?.count && (
            <button onClick={() => onThread(seq)}>{replies.count === 1 ? "1 reply" : `${number(replies.count)} replies`}</button>
          )}
        </div>
        {versions && !message.deleted && <Versions conversation={conversation} message={message} />}
      </div>
      {onBanned && from && !message.notice && (
        <ActionButton action={ban(conversation, from)} after={onBanned}>
          the sender of message {seq}
        </ActionButton>
      )}
      {!message.deleted && !held && (
        <ActionButton action={deleteMessage(conversation, seq, from)} after={onDeleted}>
          message {seq}
        </ActionButton>
      )}
    </li>
  );
}
