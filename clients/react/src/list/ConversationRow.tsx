import type { Conversation, ConversationId, Kind } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { listTime } from "../base/format.ts";
import { useMessage } from "../state/use-message.ts";
import { formatBadge, t } from "../base/i18n.ts";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { useLive } from "../state/live.ts";
import { WithLock } from "../ui/Lock.tsx";
import { mutedNow } from "../base/mute.ts";
import { Mentioned } from "../ui/Mentioned.tsx";
import { Part } from "../ui/parts.tsx";
import { Ticks } from "../ui/Ticks.tsx";
import { useResendRequests } from "../state/use-encryption.ts";
import { mentionPreview, neededBy, openPreviewedThread, previewOf, reactionOf, type Preview } from "./preview.ts";
import { useMention } from "./use-mention.ts";
import { useUnread } from "./use-unread.ts";

interface Props {
  conversation: Conversation;
  current: boolean;
  checked: boolean | undefined; // set while chats are being selected
  mentions: boolean; // the row shows and opens the first unread mention
  stop: boolean; // Tab stops here
  go: (id: ConversationId) => void;
  focused: (id: ConversationId) => void;
}

/** ConversationRow is a conversation in the list. */
export function ConversationRow({ conversation: c, current, checked, mentions, stop, go, focused }: Props) {
  const live = useLive("people", "presence");
  const face = live.face(c);
  const reaction = reactionOf(c, live);
  const mention = useMention(c, mentions);
  const other = useMessage(c.id, mention ?? neededBy(c, live));
  const preview = mention && other ? mentionPreview(other, live) : previewOf(c, live, current, other);
  const { count, threads } = useUnread(c);
  const unread = count > 0 || c.markedUnread;
  const muted = !!mutedNow(c);
  const undelivered = !!useResendRequests(c)?.length;
  const online = c.kind === "direct" && live.client.connection.status === "online" && !!live.presence(face.id)?.online;
  const selecting = checked !== undefined;
  const content = (
    <>
      <Avatar {...face} online={online} />
      <span className="text">
        <span className="line">
          <WithLock conversation={c}>
            <span className="name one-line" dir="auto">
              {face.name}
            </span>
          </WithLock>
          <time className="time">{listTime(preview.at)}</time>
        </span>
        <span className="line">
          <PreviewLine {...preview} />
          <span className="marks">
            {undelivered && (
              <span className="undelivered">
                <Icon name="alert" />
                <span className="hidden-text">{t("messages to resend")}</span>
              </span>
            )}
            {muted && (
              <>
                <Icon name="muted" />
                <span className="hidden-text">{t("muted")}</span>
              </>
            )}
            {c.pinned && !unread && (
              <>
                <Icon name="pin" />
                <span className="hidden-text">{t("pinned")}</span>
              </>
            )}
            {threads && (
              <span className="thread-mark">
                <Icon name="thread" />
                <span className="hidden-text">{t("unread replies")}</span>
              </span>
            )}
            {reaction && count > 0 && (
              <span>
                <Icon name="smile" />
                <span className="hidden-text">{t("new reaction")}</span>
              </span>
            )}
            {c.mentions > 0 && <Mentioned />}
            {count > 0 && (
              <span className={`badge ${muted ? "quiet" : ""}`}>
                {formatBadge(count)}
                <span className="hidden-text"> {t("unread")}</span>
              </span>
            )}
            {count === 0 && c.markedUnread && (
              <span className="badge dot">
                <span className="hidden-text">{t("marked as unread")}</span>
              </span>
            )}
          </span>
        </span>
      </span>
    </>
  );
  return (
    <button
      className={`conversation ${unread ? "unread" : ""} ${muted ? "muted" : ""}`}
      data-id={c.id}
      tabIndex={stop ? 0 : -1}
      aria-current={current ? "true" : undefined}
      role={selecting ? "checkbox" : undefined}
      aria-checked={checked}
      onClick={() => {
        if (mentions && !selecting && (mention || c.mentions > 0)) {
          live.requestedMessage = { conversation: c.id, seq: mention, skip: true };
          live.changed(c.id);
        } else if (!selecting) openPreviewedThread(c, live);
        go(c.id);
      }}
      onFocus={() => focused(c.id)}
    >
      {selecting && <span className="box">{checked && <Icon name="check" />}</span>}
      <Part part="ConversationRow" conversation={c} title={face.name} selected={current}>
        {content}
      </Part>
    </button>
  );
}

function PreviewLine({ text, state, mark, sender, kind, mention }: Preview) {
  if (mention)
    return (
      <span className="preview long" dir="auto">
        <bdi className="by">{sender}</bdi>: {text.slice(0, mention[0])}
        <bdi className="mention">{text.slice(...mention)}</bdi>
        {text.slice(mention[1])}
      </span>
    );
  if (state === "typing")
    return (
      <span className="preview typing">
        <span className="one-line">{text}</span>
      </span>
    );
  return (
    <span className="preview">
      {state === "unsent" && <span className="draft-word">{t("Draft:")}</span>}
      {mark && <Ticks mark={mark} />}
      {sender && (
        <span className="by one-line">
          <bdi>{sender}</bdi>:
        </span>
      )}
      {kind && icons[kind] && <Icon name={icons[kind]} />}
      <bdi className="one-line">{text}</bdi>
    </span>
  );
}

const icons: Partial<Record<Kind, IconName>> = { image: "picture", video: "play", audio: "play", document: "file" };
