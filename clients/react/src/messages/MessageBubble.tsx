import type { ReactNode } from "react";
import type { Conversation, Message, Tick } from "@parleychat/client";
import { Attachment } from "../attachments/Attachment.tsx";
import { fileKinds } from "../uploads/attached.ts";
import { Avatar } from "../ui/Avatar.tsx";
import type { Act } from "../state/actions.ts";
import { clockTime, exactTime, fewEmoji, hueOf } from "../base/format.ts";
import { perLocale, t } from "../base/i18n.ts";
import { Icon } from "../ui/Icon.tsx";
import type { Live, Person } from "../state/live.ts";
import { Quote } from "../text/Quote.tsx";
import { Reactions } from "../reactions/Reactions.tsx";
import { ReadBy } from "./ReadBy.tsx";
import { kindTitle, summary } from "../text/summary.ts";
import { Text } from "../text/Text.tsx";
import { markText, Ticks } from "../ui/Ticks.tsx";
import { Writing } from "./Writing.tsx";

interface Props {
  message: Message;
  first: boolean; // of those that one person sent together
  last: boolean;
  person: Person | undefined; // who sent it, where that must be said
  answered: Message | null | undefined; // what it answers
  tick: Tick | undefined; // of one's own
  receipts: Conversation | undefined; // to say who has read it
  group: boolean;
  mayReact: boolean;
  opened: boolean;
  rowKey: string;
  readers: (key: string) => void;
  act: Act;
  live: Live;
}

/** MessageBubble is one message. It is drawn each time that the list is: a component
 * that keeps what it drew before (shouldComponentUpdate) ties that to the tree of now,
 * and Preact, which keeps an old tree here and there, then keeps all between them. */
export function MessageBubble({
  message: m,
  first,
  last,
  person,
  answered,
  tick,
  receipts,
  group,
  mayReact,
  opened,
  rowKey,
  readers,
  act,
  live,
}: Props) {
  const plain = !m.replyTo && !m.forwarded;
  const emoji = plain && m.kind === "text" && !m.deleted && !m.streaming && fewEmoji(m.text ?? "") > 0;
  const meta = <Meta {...{ message: m, tick, group, opened, rowKey, readers, act }} />;
  return (
    <>
      <div className={`message ${m.own ? "own" : ""} ${first ? "first" : ""} ${last ? "last" : ""}`}>
        {person &&
          (last ? <Avatar id={person.user} name={person.name} picture={person.picture} size="small" /> : <span className="avatar-space" />)}
        <div className={`bubble ${emoji ? "emoji" : ""}`}>
          {person && first && <bdi className={`from hue-${hueOf(person.user)}`}>{person.name}</bdi>}
          {!person && !m.own && <span className="hidden-text">{live.name(m.from)}: </span>}
          {m.own && <span className="hidden-text">{t("You")}: </span>}
          {m.forwarded && (
            <p className="forwarded">
              <Icon name="forward" />
              {t("Forwarded")}
            </p>
          )}
          {m.replyTo && !m.deleted && (
            <button className="quote-button" onClick={() => act("show", m)}>
              <span className="hidden-text">{t("Replying to")} </span>
              <Quote message={answered} live={live} />
            </button>
          )}
          <Body message={m} live={live} act={act}>
            {meta}
          </Body>
        </div>
      </div>
      {m.reactions.length > 0 && <Reactions message={m} live={live} react={mayReact ? (m, emoji) => act("react", m, emoji) : undefined} />}
      {receipts && <ReadBy conversation={receipts} seq={m.seq} opened={opened} live={live} />}
    </>
  );
}

function Body({ message: m, live, act, children }: { message: Message; live: Live; act: Act; children: ReactNode }) {
  const mentions = m.mentions.map((u) => live.person(u));
  if (m.deleted)
    return (
      <p className="body neutral">
        {summary(m, live)}
        {children}
      </p>
    );
  if (m.waiting)
    return (
      <p className="body neutral waiting">
        <Icon name="timer" />
        {summary(m, live)}
        {children}
      </p>
    );
  if (m.unreadable)
    return (
      <p className="body neutral">
        <Icon name="alert" />
        {summary(m, live)}
        {children}
      </p>
    );
  if (m.text === "" && !m.streaming)
    return (
      <p className="body neutral">
        {summary(m, live)}
        {children}
      </p>
    );
  if (m.kind === "text")
    return (
      <Text text={m.text ?? ""} mentions={mentions} unfolded={!!m.streaming}>
        {m.streaming ? <Writing message={m} live={live} /> : children}
      </Text>
    );
  if (fileKinds.has(m.kind))
    return (
      <Attachment message={m} live={live} mentions={mentions} view={(media) => act("view", m, media)}>
        {children}
      </Attachment>
    );
  return (
    <p className="body neutral">
      {kindTitle(m.kind)}
      {children}
    </p>
  );
}

type MetaProps = Pick<Props, "message" | "tick" | "group" | "opened" | "rowKey" | "readers" | "act">;

/** Meta is the time, and what is to be known besides: whether it was edited, and how far it
 * has come. */
function Meta({ message: m, tick, group, opened, rowKey, readers, act }: MetaProps) {
  const { clock, exact } = timesOf(m);
  const time = (
    <>
      <time title={exact}>{clock}</time>
      {tick && !m.deleted && <Ticks mark={tick} />}
    </>
  );
  return (
    <span className="meta" dir="ltr">
      {m.editedAt && !m.deleted && (
        <button aria-label={t("Edited. View edit history")} onClick={() => act("edits", m)}>
          {t("edited")}
        </button>
      )}
      {group && m.own && !m.deleted ? (
        <button
          aria-expanded={opened}
          aria-label={t("{time}, {status}. View read receipts", { time: clock, status: markText(tick ?? "sent") })}
          onClick={() => readers(rowKey)}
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

/** timesOf are the times as text, made once: formatting is dear. */
function timesOf(m: Message): { clock: string; exact: string } {
  let made = times().get(m);
  if (!made) times().set(m, (made = { clock: clockTime(m.at.getTime()), exact: exactTime(m.at.getTime()) }));
  return made;
}
