import { type ReactNode } from "react";
import type { Draft, Message } from "@parleychat/client";
import { useLive, type Person } from "../state/live.ts";
import { Replaced, useCardRenderer } from "../ui/parts.tsx";
import { Location } from "./Location.tsx";
import { Text } from "./Text.tsx";
import { locationOf } from "./place.ts";
import { LinkCard } from "../links/LinkCard.tsx";
import { chunk } from "../ui/chunk.ts";
import type { MessageActions } from "../ui/slots.ts";
import { isValid } from "./valid-card.ts";
import { shownLink } from "../links/shown-link.ts";

/** Until it has arrived, or if it cannot be loaded, a poll shows its text. */
const usePollCard = chunk(() => import("../polls/PollCard.tsx"));
const useToolCard = chunk(() => import("../tools/ToolCard.tsx"));

interface Props {
  message: Message | Draft;
  actions?: MessageActions;
  /** The message's text or caption. */
  text: string;
  mentions: readonly Person[];
  /** The time. */
  children: ReactNode;
}

/** Card shows a message's card, or its text if the card is unknown or invalid. */
export function Card({ message, text, mentions, actions = {}, children }: Props) {
  const { card, poll } = message;
  const stored = "from" in message ? message : undefined;
  const place = card && locationOf(card);
  const appRenderer = useCardRenderer(card ?? { type: "" });
  const renderer = stored && card && isValid(card, message) ? appRenderer : undefined;
  const polls = usePollCard(!!poll);
  const tools = useToolCard(!!stored?.notice && card?.type === "parley.tool"); // a member can send the card, but no notice
  const { callParts, client } = useLive("call parts");
  const link = shownLink(message, client);
  const call = stored?.call && callParts && <callParts.Card message={stored} />;
  const words = (time?: ReactNode) => (
    <Text text={text} mentions={mentions} markdown={message.markdown}>
      {time}
    </Text>
  );
  const preview = link && <LinkCard link={link} />;
  if (!renderer && !place && !polls && !call && !tools)
    return (
      <>
        {preview}
        {words(children)}
      </>
    );
  const builtIn =
    poll && polls ? (
      <polls.PollCard message={message} poll={poll} actions={actions} />
    ) : tools ? (
      <tools.ToolCard message={stored!}>{words()}</tools.ToolCard>
    ) : (
      <>
        {preview}
        {place && <Location place={place} />}
        {call ?? (text !== place?.text && words())}
      </>
    );
  return (
    <>
      <div className="message-card">
        {renderer ? (
          <Replaced by={renderer} props={{ card: card!, message: stored! }}>
            {builtIn}
          </Replaced>
        ) : (
          builtIn
        )}
      </div>
      <div className="body">{children}</div>
    </>
  );
}
