import type { Conversation, Draft, Message } from "@parleychat/client";
import { fewEmoji } from "../base/format.ts";
import { rich, t } from "../base/i18n.ts";
import type { Live } from "../state/live.ts";
import { Quote } from "../text/Quote.tsx";
import { attempt, rejection } from "../ui/Toasts.tsx";
import { onlyAdminsSend } from "../base/may.ts";
import { Body } from "./Body.tsx";
import { PendingRow } from "./PendingRow.tsx";

const refusals = (c: Conversation): Record<string, string> => ({
  too_large: t("Not sent: the message is too long."),
  not_member: t("Not sent: you are no longer a member."),
  not_allowed: onlyAdminsSend(c) ? t("Not sent: only admins can send messages.") : t("Not sent: you don’t have permission to send this."),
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
  conversation: Conversation;
  draft: Draft;
  answered: Message | null | undefined; // what it answers
  first: boolean;
  last: boolean;
}

/** DraftBubble is a message on its way: a clock while it waits, and what to do when it was refused. */
export function DraftBubble({ live, conversation, draft: d, answered, first, last }: Props) {
  const emoji = d.kind === "text" && !d.replyTo && !d.forwarded && !d.markdown && fewEmoji(d.text ?? "") > 0;
  const failed = d.status === "failed";
  const hopeless = d.error?.code === "too_large" || d.error?.code === "bad_card";
  const actions = {
    retry: failed && !hopeless ? () => void attempt(live.client.resend(d)) : undefined,
    discard: failed ? () => void attempt(live.client.discard(d)) : undefined,
  };
  return (
    <PendingRow
      draft={d}
      conversation={conversation}
      actions={actions}
      first={first}
      last={last}
      className={emoji ? "emoji" : ""}
      failure={failed && failureOf(d, conversation)}
      content={(time) => (
        <>
          {d.replyTo && <Quote message={answered} live={live} />}
          <Body message={d} conversation={conversation} actions={actions} live={live} time={time} />
        </>
      )}
    />
  );
}

function failureOf({ error }: Draft, c: Conversation) {
  if (error?.code === "rejected") return rich("Not sent: {reason}", { reason: <bdi>{rejection(error)}</bdi> });
  return refusals(c)[error?.code ?? ""] ?? t("Not sent.");
}
