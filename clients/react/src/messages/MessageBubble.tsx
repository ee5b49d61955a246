import { useContext, type ReactNode } from "react";
import type { Conversation, Message } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { Avatar } from "../ui/Avatar.tsx";
import type { Act } from "../state/actions.ts";
import { clockTime, exactTime, fewEmoji, hueOf, sentAt } from "../base/format.ts";
import { perLocale, t } from "../base/i18n.ts";
import { isAdmin } from "../base/may.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live } from "../state/live.ts";
import { useMessage } from "../state/use-message.ts";
import { Quote } from "../text/Quote.tsx";
import { Reactions } from "../reactions/Reactions.tsx";
import { ReadBy } from "./ReadBy.tsx";
import type { Row } from "./rows.ts";
import { markText, Ticks } from "../ui/Ticks.tsx";
import { SenderName } from "../rooms/SenderName.tsx";
import { Writing } from "./Writing.tsx";
import { ComponentsContext, Part } from "../ui/parts.tsx";
import type { MessageActions } from "../ui/slots.ts";
import { Body } from "./Body.tsx";
import { RowPartsContext } from "./row-parts.ts";
import { quotedBy, tickOf } from "../base/thread.ts";
import { useThreadRoot } from "../state/open-thread.ts";
import { hasThread } from "../threads/thread-texts.ts";
import { ThreadSummary } from "../threads/ThreadSummary.tsx";

/** A large room's timeline loads no originals, or any follower could make the crowd read old messages. Only the backend imports. */
function LoadedQuote({ id, seq, live }: { id: Conversation["id"]; seq: number; live: Live }) {
  return <Quote message={useMessage(id, seq)} live={live} />;
}

/** The read receipts below one of the user's own messages in a group. */
interface Receipts {
  readonly shown: boolean;
  /** Whether the user has expanded them. */
  readonly opened: boolean;
  readonly toggle: () => void;
}

interface Props {
  row: Extract<Row, { type: "message" }>;
  conversation: Conversation;
  /** The message that this one replies to: undefined while it loads, and null if it is unavailable. */
  answered: Message | null | undefined;
  receipts: Receipts;
  actions: MessageActions;
  act: Act;
  live: Live;
}

/**
 * MessageBubble renders one message, with its reactions and read receipts.
 *
 * Do not memoize it, as that leaks memory under Preact. A component that skips a render links its old elements
 * to the current tree, so any old tree that Preact retains keeps all later ones alive.
 */
export function MessageBubble({ row, conversation: c, answered, receipts, actions, act, live }: Props) {
  const { message: m, first, last } = row;
  const room = isRoom(c);
  const named = !m.notice && !live.nameless(m);
  // Only groups and channels show who sent a message.
  const person = c.kind !== "direct" && !room && !m.own && named ? live.person(m.from) : undefined;
  const { viewSender } = actions;
  const Sender = viewSender ? "button" : "bdi";
  const streaming = m.streaming && !m.deleted;
  const failed = m.failed && !m.deleted;
  const quoted = quotedBy(m, useThreadRoot(c.id));
  const replaced = !!useContext(ComponentsContext)?.Message;
  const thread = actions.openThread && hasThread(m) && <ThreadSummary message={m} conversation={c} open={actions.openThread} />;
  const plain = !quoted && !m.forwarded && !m.card && !m.notice && !m.markdown && !m.failed;
  const emoji = plain && m.kind === "text" && !m.deleted && !m.streaming && fewEmoji(m.text ?? "") > 0;
  const meta = <Meta message={m} conversation={c} receipts={receipts} act={act} />;
  const content = (time: ReactNode) => (
    <>
      {m.notice && (
        <p className="source">
          <Icon name="info" />
          {m.from ? t("Notice from {name}", { name: live.person(m.from).name }) : t("Notice")}
        </p>
      )}
      {m.forwarded && (
        <p className="forwarded">
          <Icon name="forward" />
          {t("Forwarded")}
        </p>
      )}
      {quoted && !m.deleted && (
        <button className="quote-button" onClick={() => act("show", m)}>
          <span className="hidden-text">{t("Replying to")} </span>
          {answered === null && m.importedAt ? (
            <LoadedQuote id={c.id} seq={quoted} live={live} />
          ) : (
            <Quote message={answered} live={live} />
          )}
        </button>
      )}
      {(!failed || m.text) && (
        <Body
          message={m}
          conversation={c}
          actions={actions}
          live={live}
          view={(media) => act("view", m, media)}
          time={!streaming && !failed && time}
        />
      )}
      {streaming && <Writing message={m} live={live} />}
      {failed && <FailedReply retry={actions.retry} time={time} />}
    </>
  );
  const footer = (
    <>
      {m.reactions.length > 0 && <Reactions message={m} live={live} react={actions.react} />}
      {thread}
      {receipts.shown && <ReadBy conversation={c} seq={m.seq} opened={receipts.opened} live={live} />}
    </>
  );
  return (
    <RowPartsContext.Provider value={{ content: content(null), time: meta, footer }}>
      <Part part="Message" message={m} conversation={c} actions={actions} first={first} last={last}>
        <div
          className={
            m.notice ? "message first from-backend" : `message ${m.own ? "own" : ""} ${first ? "first" : ""} ${last ? "last" : ""}`
          }
        >
          {person &&
            (last ? (
              <span className={`sender-picture ${viewSender ? "opens" : ""}`} onClick={viewSender}>
                <Avatar id={person.user} name={person.name} picture={person.picture} size="small" />
              </span>
            ) : (
              <span className="avatar-space" />
            ))}
          <div className={`bubble ${emoji ? "emoji" : ""}`}>
            {person && first && (
              <Sender className={`from hue-${hueOf(person.user)}`} dir="auto" onClick={viewSender}>
                {person.name}
              </Sender>
            )}
            {room && named && <SenderName user={m.from} staff={m.own ? isAdmin(c) : m.fromStaff} />}
            {!person && !room && named && <span className="hidden-text">{live.name(m.from)}: </span>}
            {content(meta)}
          </div>
        </div>
        {footer}
      </Part>
      {/* The replies stay within reach if a slot omits the footer. Otherwise the style sheet hides this copy. */}
      {replaced && thread && <div className="slot-thread">{thread}</div>}
    </RowPartsContext.Provider>
  );
}

/** FailedReply follows whatever text a streamed reply had when it failed. */
function FailedReply({ retry, time }: { retry: (() => void) | undefined; time: ReactNode }) {
  return (
    <p className="failed-reply">
      <Icon name="alert" />
      <span>{t("The reply failed")}</span>
      {retry && (
        <button className="button plain small" onClick={retry}>
          {t("Try again")}
        </button>
      )}
      {time}
    </p>
  );
}

type MetaProps = Pick<Props, "conversation" | "receipts" | "act"> & { message: Message };

/** Meta shows a message's time, whether it was edited, and its delivery status. */
function Meta({ message: m, conversation: c, receipts, act }: MetaProps) {
  const tick = m.own && !m.notice ? tickOf(c, m) : undefined;
  const { clock, exact } = timesOf(m);
  // The time of a deleted message can be that of its import.
  const time = !m.deleted && (
    <>
      <time dir="auto" title={exact}>
        {clock}
      </time>
      {tick && <Ticks mark={tick} />}
    </>
  );
  return (
    <span className="meta" dir="ltr">
      {c.pinnedMessages?.includes(m.seq) && (
        <span className="pin-mark" role="img" aria-label={t("Pinned message")}>
          <Icon name="pin" />
        </span>
      )}
      {m.editedAt && !m.deleted && (
        <button aria-label={t("Edited. View edit history")} onClick={() => act("edits", m)}>
          {t("edited")}
        </button>
      )}
      {c.kind === "group" && tick && !m.threadOnly && !m.deleted ? (
        <button
          aria-expanded={receipts.opened}
          aria-label={t("{time}, {status}. View read receipts", { time: clock, status: markText(tick) })}
          onClick={receipts.toggle}
        >
          {time}
        </button>
      ) : (
        time
      )}
    </span>
  );
}

const times = perLocale(() => new WeakMap<Message, { clock: string; exact: string }>());

/** Returns the formatted times of a message. They are cached, because formatting is slow. */
function timesOf(m: Message): { clock: string; exact: string } {
  let made = times().get(m);
  if (!made) times().set(m, (made = { clock: clockTime(sentAt(m)), exact: exactTime(sentAt(m)) }));
  return made;
}
