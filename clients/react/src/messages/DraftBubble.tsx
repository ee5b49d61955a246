import type { Conversation, Draft, Message } from "@parleychat/client";
import { Attachment } from "../attachments/Attachment.tsx";
import { fileKinds } from "../uploads/attached.ts";
import { clockTime, fewEmoji } from "../base/format.ts";
import { rich, t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { Quote } from "../text/Quote.tsx";
import { kindTitle } from "../text/summary.ts";
import { Text } from "../text/Text.tsx";
import { Ticks } from "../ui/Ticks.tsx";
import { attempt, rejection } from "../ui/Toasts.tsx";
import { mentionedIn } from "../text/everyone.ts";
import { onlyAdminsSend } from "../base/may.ts";

const refusals = (c: Conversation | undefined): Record<string, string> => ({
  too_large: t("Not sent: the message is too long."),
  not_member: t("Not sent: you are no longer a member."),
  not_allowed:
    c && onlyAdminsSend(c) ? t("Not sent: only admins can send messages.") : t("Not sent: you don’t have permission to send this."),
  frozen: t("Not sent: the conversation was read-only."),
  silenced: t("Not sent: you were silenced."),
  bad_card: t("Not sent: the card is invalid or too large."),
  unsupported: `${t("Not sent.")} ${t("This server doesn’t support that feature.")}`,
  blocked: t("Not sent: you can’t message this person."),
  unknown_user: t("Not sent: this account was deleted."),
  restored: t("Message lost: the server was restored from a backup, or lost power."),
  no_media: t("Not sent: attach the file again."),
  number_reused: t("Not sent."),
});

interface Props {
  live: Live;
  draft: Draft;
  answered: Message | null | undefined; // what it answers
  first: boolean;
  last: boolean;
}

/** DraftBubble is a message on its way: a clock while it waits, and what to do when it was refused. */
export function DraftBubble({ live, draft: d, answered, first, last }: Props) {
  const emoji = d.kind === "text" && !d.replyTo && !d.forwarded && fewEmoji(d.text ?? "") > 0;
  const meta = (
    <span className="meta" dir="ltr">
      <time>{clockTime(d.createdAt.getTime())}</time>
      <Ticks mark={d.status} />
    </span>
  );
  const failed = d.status === "failed";
  const mentions = mentionedIn(d, live);
  return (
    <>
      <div className={`message own ${first ? "first" : ""} ${last ? "last" : ""}`}>
        <div className={`bubble ${emoji ? "emoji" : ""}`}>
          <span className="hidden-text">{t("You")}: </span>
          {d.replyTo && <Quote message={answered} live={live} />}
          {d.kind === "text" && (
            <Text text={d.text ?? ""} mentions={mentions}>
              {meta}
            </Text>
          )}
          {fileKinds.has(d.kind) && (
            <Attachment message={d} live={live} mentions={mentions} view={undefined}>
              {meta}
            </Attachment>
          )}
          {d.kind !== "text" && !fileKinds.has(d.kind) && (
            <p className="body neutral">
              {kindTitle(d.kind)}
              {meta}
            </p>
          )}
        </div>
      </div>
      {failed && (
        <div className="failed-line" role="alert">
          <span>
            {d.error?.code === "rejected"
              ? rich("Not sent: {reason}", { reason: <bdi>{rejection(d.error)}</bdi> })
              : (refusals(live.client.conversation(d.conversation))[d.error?.code ?? ""] ?? t("Not sent."))}
          </span>
          {d.error?.code !== "too_large" && d.error?.code !== "bad_card" && (
            <button className="button plain small" onClick={() => attempt(live.client.resend(d))}>
              {t("Resend")}
            </button>
          )}
          <button className="button danger small" onClick={() => attempt(live.client.discard(d))}>
            {t("Discard")}
          </button>
        </div>
      )}
    </>
  );
}
