import type { CallSummary } from "@parleychat/client";
import { t } from "./i18n.ts";

/** Whether a call is over, and the user has neither made, joined nor declined it. */
export const wasMissed = (call: CallSummary, own: boolean): boolean =>
  !own && !call.joined && !call.declined && (call.status === "missed" || call.status === "ended");

/** Names a call in the history and in the list. */
export function callTitle(call: CallSummary, own: boolean): string {
  if (wasMissed(call, own)) return call.video ? t("Missed video call") : t("Missed voice call");
  return call.video ? t("Video call") : t("Voice call");
}
