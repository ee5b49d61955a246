import type { Conversation } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { CallPart } from "../ui/CallPart.tsx";
import { ConversationMenu } from "./ConversationMenu.tsx";
import { t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { WithLock } from "../ui/Lock.tsx";
import { typingText } from "../presence/typing-text.ts";
import { usePresence } from "../presence/use-presence.ts";
import { useTyping } from "../presence/use-typing.ts";
import { useFeatures } from "../state/features.ts";
import { statusText } from "./status-texts.ts";

interface Props {
  conversation: Conversation;
  back: (() => void) | undefined;
  details: boolean;
  setDetails: (on: boolean) => void;
  search: (() => void) | undefined;
  chooseDate: () => void;
}

/** ChatBar names the conversation, and says who is here or writes. */
export function ChatBar({ conversation: c, back, details, setDetails, search, chooseDate }: Props) {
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
      <CallPart part="Buttons" conversation={c} />
      {search && (
        <button className="icon-button" aria-label={t("Search this chat")} onClick={search}>
          <Icon name="search" />
        </button>
      )}
      <ConversationMenu conversation={c} chooseDate={chooseDate} details={hasDetails ? () => setDetails(true) : undefined} />
    </header>
  );
}
