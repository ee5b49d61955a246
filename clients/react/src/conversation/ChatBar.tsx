import type { Conversation, Presence } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { ConversationMenu } from "./ConversationMenu.tsx";
import { seenTime, sizeText } from "../base/format.ts";
import { formatList, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive, type Live } from "../state/live.ts";
import { WithLock } from "../ui/Lock.tsx";
import { typingText } from "../presence/typing-text.ts";
import { usePresence } from "../presence/use-presence.ts";
import { useTyping } from "../presence/use-typing.ts";
import { peopleIn } from "../people/people.ts";
import { useFeatures } from "../state/features.ts";

interface Props {
  conversation: Conversation;
  back: (() => void) | undefined;
  details: boolean;
  setDetails: (on: boolean) => void;
  search: (() => void) | undefined;
}

/** ChatBar names the conversation, and says who is here or writes. */
export function ChatBar({ conversation: c, back, details, setDetails, search }: Props) {
  const live = useLive("people", c.id);
  const face = live.face(c);
  const typing = useTyping(c.id);
  const presence = usePresence(c.peer?.user);
  const hasDetails = useFeatures()("details");
  const now = typing.length > 0;
  const who = (
    <>
      <Avatar {...face} size="medium" />
      <span>
        <WithLock conversation={c}>
          <span className="title one-line" dir="auto" role="heading" aria-level={2}>
            {face.name}
          </span>
        </WithLock>
        <span className={`status one-line ${now ? "now" : ""}`} aria-live="polite">
          {now ? typingText(c, typing, live) : statusText(c, presence, live)}
        </span>
      </span>
    </>
  );
  return (
    <header className="bar chat-bar">
      {back && (
        <button className="icon-button back" aria-label={t("Back to chats")} onClick={back}>
          <Icon name="back" />
        </button>
      )}
      {hasDetails ? (
        <button className="who" aria-expanded={details} onClick={() => setDetails(!details)}>
          {who}
        </button>
      ) : (
        <div className="who">{who}</div>
      )}
      {search && (
        <button className="icon-button" aria-label={t("Search this chat")} onClick={search}>
          <Icon name="search" />
        </button>
      )}
      <ConversationMenu conversation={c} details={hasDetails ? () => setDetails(true) : undefined} />
    </header>
  );
}

function statusText(c: Conversation, p: Presence | undefined, live: Live): string {
  if (c.kind === "channel") return c.left || !c.size ? "" : sizeText(c.kind, c.size);
  if (c.kind === "group") {
    if (c.left) return "";
    if (!c.members) return c.backendOwned ? "" : t("Group");
    const names = peopleIn(c)!
      .map((m) => live.name(m.user))
      .slice(0, 30);
    if (names.length === 0 && c.backendOwned) return "";
    return formatList([...names, t("you")], true);
  }
  if (!p || p.hidden) return "";
  if (p.online) return t("online");
  return p.lastSeen ? seenTime(p.lastSeen.getTime()) : "";
}
