import type { Conversation } from "@parleychat/client";
import { t } from "./i18n.ts";
import { isAdmin } from "./may.ts";

/** Returns the most characters that the user can send in a channel, or 0 without a limit. */
export const lengthLimit = (c: Conversation): number => (isAdmin(c) ? 0 : (c.controls?.maxLength ?? 0));

/** Counts as the server does: the code points of what is sent. */
export const lengthOf = (text: string): number => [...text.trim()].length;

/** Returns the refusal of a text above the limit, or "". */
export function lengthError(c: Conversation, text: string): string {
  const limit = lengthLimit(c);
  return limit && lengthOf(text) > limit ? t("This message is too long. The character limit is {limit}.", { limit }) : "";
}
