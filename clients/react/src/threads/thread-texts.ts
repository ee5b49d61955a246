import type { Message } from "@parleychat/client";
import { t } from "../base/i18n.ts";

export const repliesText = (count: number): string => t("{count} reply|{count} replies", { count });

export const unreadThreadsText = (count: number): string => t("{count} unread thread|{count} unread threads", { count });

/** Reports whether a message starts a thread or belongs to one. */
export const hasThread = (m: Message): boolean => !!m.thread || !!m.replies?.count;

/** Returns the name of the action that opens a message's thread. */
export const openThreadText = (m: Message): string => (hasThread(m) ? t("View thread") : t("Reply in thread"));
