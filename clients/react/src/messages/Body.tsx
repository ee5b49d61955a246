import { useContext, type ReactNode } from "react";
import type { Conversation, Draft, MediaId, Message } from "@parleychat/client";
import { Attachment } from "../attachments/Attachment.tsx";
import { fromAudience } from "../base/waiting.ts";
import type { Live } from "../state/live.ts";
import { Card } from "../text/Card.tsx";
import { mentionedIn } from "../text/everyone.ts";
import { kindTitle, summary } from "../text/summary.ts";
import { BriefContext, Text } from "../text/Text.tsx";
import { Icon } from "../ui/Icon.tsx";
import { ComponentsContext, Part } from "../ui/parts.tsx";
import type { MessageActions } from "../ui/slots.ts";
import { fileKinds } from "../uploads/attached.ts";

interface Props {
  message: Message | Draft;
  conversation: Conversation;
  actions: MessageActions;
  live: Live;
  view?: (media: MediaId) => void;
  /** Shown at the end of the last line. */
  time: ReactNode;
}

/** Body shows what a stored or pending message says, or why it cannot be shown. */
export function Body(props: Props) {
  const { message: m, conversation, actions, live, time } = props;
  const replaced = !!useContext(ComponentsContext)?.MessageContent;
  if ("from" in m && (m.deleted || m.waiting || m.unreadable))
    return (
      <p className={m.waiting && !m.deleted ? "body neutral waiting" : "body neutral"}>
        {!m.deleted && <Icon name={m.waiting ? "timer" : "alert"} />}
        {summary(m, live)}
        {time}
      </p>
    );
  // The style sheet hides the second time if the slot renders the built-in content, which has the first.
  return (
    <BriefContext.Provider value={"from" in m && fromAudience(conversation, m)}>
      <Part part="MessageContent" message={m} conversation={conversation} actions={actions}>
        <Content {...props} />
      </Part>
      {replaced && time && <div className="slot-time">{time}</div>}
    </BriefContext.Provider>
  );
}

function Content({ message: m, actions, live, view, time }: Props) {
  const stored = "from" in m ? m : undefined;
  const streaming = !!stored?.streaming;
  const mentions = mentionedIn(m, live);
  if (fileKinds.has(m.kind) || (m.attachments && !streaming))
    return (
      <Attachment message={m} live={live} mentions={mentions} view={view}>
        {time}
      </Attachment>
    );
  if (m.kind !== "text" || (!m.text && !streaming))
    return (
      <p className="body neutral">
        {m.kind === "text" ? summary(m, live) : kindTitle(m.kind)}
        {time}
      </p>
    );
  if ((stored?.card ?? m.poll ?? m.link) && !streaming)
    return (
      <Card message={m} actions={actions} text={m.text ?? ""} mentions={mentions}>
        {time}
      </Card>
    );
  return (
    <Text text={m.text ?? ""} mentions={mentions} markdown={m.markdown} streaming={streaming || stored?.failed} unfolded={streaming}>
      {time}
    </Text>
  );
}
