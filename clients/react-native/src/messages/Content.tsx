import type { Draft, Message } from "@parleychat/client";
import { parseMarkdown } from "@parleychat/client/markdown";
import { parseText } from "@parleychat/client/text";
import {
  attempt,
  Boundary,
  describePlace,
  fewEmoji,
  folded,
  fromAudience,
  isValid,
  locationOf,
  mentionedIn,
  shownLink,
  summary,
  t,
  useCardRenderer,
  useLive,
} from "@parleychat/react/internal";
import { useMemo, useState } from "react";
import { Linking } from "react-native";
import { TextButton } from "../ui/buttons.tsx";
import { Label } from "../ui/Label.tsx";
import { Attachments } from "./Attachments.tsx";
import { Blocks } from "./Blocks.tsx";
import { Tile } from "./Tile.tsx";
import { LinkCard } from "./LinkCard.tsx";
import { PollCard } from "./PollCard.tsx";

interface Props {
  message: Message | Draft;
  softColor: string;
  viewVotes: (() => void) | undefined;
  onLongPress: (() => void) | undefined;
}

/** What a message or a draft says, or why it cannot be shown. */
export function Content({ message, onLongPress, softColor, viewVotes }: Props) {
  const live = useLive();
  const stored = "from" in message ? message : undefined;
  const { attachments = [] } = message;
  const empty = !textOf(message) && attachments.length === 0 && !stored?.card;
  if (empty || stored?.deleted || stored?.waiting || stored?.unreadable)
    return (
      <Label size={15} color={softColor} style={{ fontStyle: "italic" }}>
        {summary(message, live)}
      </Label>
    );
  return (
    <>
      <Attachments conversation={message.conversation} attachments={attachments} onLongPress={onLongPress} />
      {message.card && !stored?.streaming ? (
        <Card message={message} viewVotes={viewVotes} softColor={softColor} onLongPress={onLongPress} />
      ) : (
        <Words message={message} />
      )}
    </>
  );
}

const textOf = (message: Message | Draft): string => message.text || message.caption || "";

function Words({ message }: { message: Message | Draft }) {
  const live = useLive();
  const streaming = "from" in message && !!message.streaming;
  const [unfolded, setUnfolded] = useState(streaming);
  const whole = textOf(message);
  const brief = "from" in message && fromAudience(live.client.conversation(message.conversation), message);
  const text = unfolded ? whole : (folded(whole, message.markdown, brief) ?? whole);
  const people = mentionedIn(message, live);
  const blocks = useMemo(
    () => (message.markdown ? parseMarkdown(text, { people, streaming: streaming || text !== whole }) : parseText(text, { people })),
    [text, message.markdown, streaming, JSON.stringify(people)],
  );
  if (!text) return null;
  if (!streaming && fewEmoji(text) > 0) return <Label size={36}>{text}</Label>;
  return (
    <>
      <Blocks blocks={blocks} />
      {text !== whole && <TextButton label={t("Read more")} onPress={() => setUnfolded(true)} />}
    </>
  );
}

/** Shows the app's renderer of a card. Without one, or if it throws, it shows the built-in card or the text. */
function Card({ message, softColor, viewVotes, onLongPress }: Props) {
  const card = message.card!;
  const Renderer = useCardRenderer(card);
  const link = shownLink(message, useLive().client);
  const place = locationOf(card);
  const shown = place && describePlace(place);
  const builtIn = message.poll ? (
    <PollCard message={message} poll={message.poll} viewVotes={viewVotes} softColor={softColor} onLongPress={onLongPress} />
  ) : (
    <>
      {link && <LinkCard link={link} onLongPress={onLongPress} />}
      {shown && (
        <Tile
          icon="place"
          title={shown.title}
          detail={shown.detail}
          accessibilityHint={t("Open in OpenStreetMap")}
          onPress={() => void attempt(Linking.openURL(shown.url))}
          onLongPress={onLongPress}
        />
      )}
      {textOf(message) !== place?.text && <Words message={message} />}
    </>
  );
  if (!Renderer || !("from" in message) || !isValid(card, message)) return builtIn;
  return (
    <Boundary subject={message} fallback={builtIn}>
      <Renderer card={card} message={message}>
        {builtIn}
      </Renderer>
    </Boundary>
  );
}
