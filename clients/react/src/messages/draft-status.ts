import type { Conversation, Draft } from "@parleychat/client";
import { sizeOf } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { onlyAdminsSend } from "../base/may.ts";
import type { Live } from "../state/live.ts";
import { explain, rejection } from "../ui/Toasts.tsx";
import { lengthError } from "../base/length-limit.ts";

const refusals = (c: Conversation): Record<string, string> => ({
  too_large: t("Not sent: the message is too long."),
  not_member: t("Not sent: you are no longer a member."),
  not_allowed: onlyAdminsSend(c) ? t("Not sent: only admins can send messages.") : t("Not sent: you don’t have permission to send this."),
  slow_mode: t("Not sent: slow mode was on."),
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

/** Whether a failed draft's files were never uploaded. */
const uploadFailed = ({ attachments, media }: Draft): boolean => !!attachments && !media;

/** Says why a draft has failed. */
export function refusalText(draft: Draft, c: Conversation): string {
  const { error } = draft;
  if (error?.message.startsWith("upload timed out")) return `${t("Not sent.")} ${t("The upload timed out.")}`;
  if (error && uploadFailed(draft) && error.code !== "no_media") return `${t("Not sent.")} ${explain(error)}`;
  if (error?.code === "rejected") return t("Not sent: {reason}", { reason: rejection(error) });
  const tooLong = error?.code === "too_large" && lengthError(c, draft.text ?? draft.caption ?? "");
  if (tooLong) return `${t("Not sent.")} ${tooLong}`;
  return refusals(c)[error?.code ?? ""] ?? t("Not sent.");
}

/** Reports whether sending a failed draft again can succeed. */
export const mayResend = (draft: Draft): boolean => uploadFailed(draft) || !["too_large", "bad_card"].includes(draft.error?.code ?? "");

/** Describes the progress of an upload. */
export function uploadText({ sent, size, failures }: { sent: number; size: number; failures: number }, live: Live): string {
  const { status } = live.client.connection;
  if (status === "offline" || status === "connecting") return t("Waiting for connection");
  if (failures > 0 && sent === 0) return t("Upload failed. Retrying…");
  return t("{sent} of {total}", { sent: sizeOf(sent) || t("{size} kB", { size: 0 }), total: sizeOf(size) });
}
