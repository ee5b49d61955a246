import type { Conversation } from "@parleychat/client";
import { t } from "./i18n.ts";
import { serverNow } from "./server-time.ts";

export const muteTimes = () => ({ hours: t("For 8 hours"), week: t("For 1 week"), always: t("Always") });

export type MuteTime = keyof ReturnType<typeof muteTimes>;

const forEver = new Date(Date.UTC(9999, 0, 1));

export function muteFor(time: MuteTime, now = serverNow()): Date {
  if (time === "always") return forEver;
  return new Date(now + (time === "hours" ? 8 : 7 * 24) * 3_600_000);
}

/** mutedNow is until when a conversation is muted, if it still is. */
export const mutedNow = (c: Conversation): Date | undefined =>
  c.mutedUntil && c.mutedUntil.getTime() > serverNow() ? c.mutedUntil : undefined;

export const mutedForEver = (until: Date): boolean => until.getUTCFullYear() > 3000;
