import type { Kind, Message } from "@parleychat/client";
import { attachedOf } from "../uploads/attached.ts";
import { directed, directionOf } from "./direction.ts";
import { mentionedIn } from "./everyone.ts";
import { eventText } from "./event-text.ts";
import { callTitle } from "../base/call-title.ts";
import { t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { plain } from "./plain.ts";
import type { Noun } from "../base/noun.ts";

const kinds = (): Record<Kind, string> => ({
  text: "",
  system: "",
  image: t("Photo"),
  video: t("Video"),
  audio: t("Audio"),
  document: t("Document"),
  ciphertext: t("Encrypted message"),
  unknown: t("Unsupported message. Reload to update Parley."),
});

/** kindTitle names what is inside a message that is not text. */
export const kindTitle = (kind: Kind): string => kinds()[kind];

/** summary is a message in a line. */
export function summary(m: Pick<Message, "kind" | "text"> & Partial<Message>, live: Live, of?: Noun): string {
  if (m.kind === "system") return eventText(m.from ?? "", m.event, live, of);
  if (live.hides(m)) return t("Message from a blocked user");
  if (m.moderated) return t("Removed by a moderator");
  if (m.deleted) return m.own ? t("You deleted this message") : t("This message was deleted");
  if (m.waiting) return t("Waiting for this message");
  if (m.unreadable) return m.unreadable === "history" ? t("Message not available on this device") : t("This message couldn’t be decrypted");
  if (m.call) return callTitle(m.call, !!m.own);
  if (m.poll) return t("Poll: {question}", { question: inLine(m.poll.question) });
  if (m.kind === "audio" && !attachedOf(m).caption && attachedOf(m).files[0]?.waveform) return t("Voice message");
  const line = (text: string, markdown?: boolean) =>
    directed(
      inLine(plain(text, markdown, live)),
      directionOf(text, () => mentionedIn(m, live)),
    );
  if (m.kind !== "text")
    return line(attachedOf(m).caption) || inLine((m.kind === "document" && attachedOf(m).files[0]?.name) || kinds()[m.kind]);
  if (m.failed || isFailedReply(m)) return t("The reply failed");
  return line(m.text ?? "", m.markdown) || (m.streaming ? t("Writing…") : t("Empty message"));
}

/** A streamed reply that has ended without text. A message that was sent empty has metadata or files to show. */
const isFailedReply = (m: Partial<Message>): boolean =>
  m.type === "message" && m.text === "" && !m.streaming && !m.editedAt && !m.metadata && !m.media?.length;

const inLine = (text: string): string => text.slice(0, 200).replace(/\s+/gu, " ").trim();
