import type { Conversation, ConversationId, Kind } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import { typingText } from "../presence/typing-text.ts";
import { listTime, sentAt } from "../base/format.ts";
import { formatBadge, t } from "../base/i18n.ts";
import { Icon, type IconName } from "../ui/Icon.tsx";
import { useLive, type Live } from "../state/live.ts";
import { WithLock } from "../ui/Lock.tsx";
import { mutedNow } from "../base/mute.ts";
import { Part } from "../ui/parts.tsx";
import { summary } from "../text/summary.ts";
import { Ticks } from "../ui/Ticks.tsx";
import { useResendRequests } from "../state/use-encryption.ts";
import { nounOf } from "../base/noun.ts";

interface Props {
  conversation: Conversation;
  current: boolean;
  stop: boolean; // Tab stops here
  go: (id: ConversationId) => void;
  focused: (id: ConversationId) => void;
}

/** ConversationRow is a conversation in the list. */
export function ConversationRow({ conversation: c, current, stop, go, focused }: Props) {
  const live = useLive("people", "presence");
  const face = live.face(c);
  const drafts = live.client.drafts(c.id);
  const draft = drafts[drafts.length - 1];
  const at = draft ? draft.createdAt.getTime() : c.preview ? sentAt(c.preview) : c.active.getTime();
  const unread = c.unread > 0 || c.markedUnread;
  const muted = !!mutedNow(c);
  const undelivered = !!useResendRequests(c)?.length;
  const online = c.kind === "direct" && live.client.connection.status === "online" && !!live.presence(face.id)?.online;
  const content = (
    <>
      <Avatar {...face} online={online} />
      <span className="text">
        <span className="line"><WithLock conversation={c}><span className="name one-line" dir="auto">{face.name}</span></WithLock><time className="time">{listTime(at)}</time></span>
        <span className="line">
          <Preview c={c} live={live} current={current} />
          <span className="marks">
            {undelivered && <span className="undelivered"><Icon name="alert" /><span className="hidden-text">{t("messages to resend")}</span></span>}
            {muted && <><Icon name="muted" /><span className="hidden-text">{t("muted")}</span></>}
            {c.pinned && !unread && <><Icon name="pin" /><span className="hidden-text">{t("pinned")}</span></>}
            {c.mentions > 0 && <span className="badge mentioned">@<span className="hidden-text"> {t("you were mentioned")}</span></span>}
            {c.unread > 0 && <span className={`badge ${muted ? "quiet" : ""}`}>{formatBadge(c.unread)}<span className="hidden-text"> {t("unread")}</span></span>}
            {c.unread === 0 && c.markedUnread && <span className="badge dot"><span className="hidden-text">{t("marked as unread")}</span></span>}
          </span>
        </span>
      </span>
    </>
  );
  return (
    <button
      className={`conversation ${unread ? "unread" : ""} ${muted ? "muted" : ""}`} data-id={c.id} tabIndex={stop ? 0 : -1}
      aria-current={current ? "true" : undefined} onClick={() => go(c.id)} onFocus={() => focused(c.id)}
    >
      <Part part="ConversationRow" conversation={c} title={face.name} selected={current}>{content}</Part>
    </button>
  );
}

function Preview({ c, live, current }: { c: Conversation; live: Live; current: boolean }) {
  const typing = live.typing(c.id);
  if (typing.length > 0) {
    return <span className="preview typing"><span className="one-line">{typingText(c, typing.slice(0, 1), live)}</span></span>;
  }
  const begun = current ? "" : live.begun(c.id);
  if (begun) return <span className="preview"><span className="draft-word">{t("Draft:")}</span><bdi className="one-line">{begun.slice(0, 120)}</bdi></span>;
  const drafts = live.client.drafts(c.id);
  const draft = drafts[drafts.length - 1];
  if (draft) {
    const mark = drafts.some((d) => d.status === "failed") ? "failed" : draft.status === "sent" ? "sent" : "queued";
    return <span className="preview"><Ticks mark={mark} /><bdi className="one-line">{summary(draft, live)}</bdi></span>;
  }
  const m = c.preview;
  if (!m) return <span className="preview">{c.last === 0 ? t("No messages yet") : "\u00a0"}</span>;
  return (
    <span className="preview">
      {m.own && !m.notice && m.kind !== "system" && !m.deleted && <Ticks mark={c.tick(m.seq) ?? "sent"} />}
      {(c.kind === "group" || m.notice) && !m.own && m.kind !== "system" && <span className="by one-line"><bdi>{live.name(m.from)}</bdi>:</span>}
      {icons[m.kind] && !m.deleted && <Icon name={icons[m.kind]!} />}
      <bdi className="one-line">{summary(m, live, nounOf(c))}</bdi>
    </span>
  );
}

const icons: Partial<Record<Kind, IconName>> = { image: "picture", video: "play", audio: "play", document: "file" };
