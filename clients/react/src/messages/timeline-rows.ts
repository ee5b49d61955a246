import type { Conversation, DeviceNotice, Draft, Item } from "@parleychat/client";
import { dayTitle } from "../base/format.ts";
import { t } from "../base/i18n.ts";
import { nounOf } from "../base/noun.ts";
import { historyText } from "../encryption/notice-texts.ts";
import { withControlsExplained } from "../state/control-changes.ts";
import type { Live } from "../state/live.ts";
import type { Timeline } from "../state/timeline.ts";
import { eventText } from "../text/event-text.ts";
import { mergeCalls } from "./merge-calls.ts";
import { rowsOf, type Row } from "./rows.ts";
import { repliesText } from "../threads/thread-texts.ts";

/** Returns the rows of a timeline's items, with the notices that fall into its range. */
export function timelineRows(
  c: Conversation,
  { loaded, from, to, before, after, view, client }: Timeline,
  items: readonly Item[],
  drafts: readonly Draft[],
  unread: number | undefined,
  notices: readonly DeviceNotice[],
): Row[] {
  if (view.thread) return loaded && !before ? threadRows(view.thread, items, drafts, unread) : rowsOf(items, drafts, unread, []);
  const shown = nounOf(c) === "chat" ? items.filter((i) => i.type !== "message" || i.event?.type !== "created") : items;
  const inRange = notices.filter((n) => loaded && (n.after >= from || !before) && (n.after <= to || !after));
  return rowsOf(mergeCalls(withControlsExplained(client, c, shown, to)), drafts, unread, inRange, client.user);
}

/** Returns the rows from the start of a thread: its root, a line, and the replies. */
function threadRows(seq: number, items: readonly Item[], drafts: readonly Draft[], unread: number | undefined): Row[] {
  const messages = items.filter((i) => i.type === "message");
  const root = messages.find((m) => m.seq === seq);
  const above = rowsOf(root ? [root] : [], [], undefined, []);
  const below = rowsOf(
    items.filter((i) => i !== root),
    drafts,
    unread,
    [],
  );
  const firstDay = above[0]?.key;
  const repeatsDay = (row: Row) => row.type === "day" && !!firstDay && row.key.startsWith(firstDay);
  return [...above, { type: "replies", key: "replies", root }, ...below.filter((row) => !repeatsDay(row))];
}

/** Returns the text of a row that has nothing else. */
export function noteText(row: Exclude<Row, { type: "message" | "draft" | "devices" }>, c: Conversation, live: Live): string {
  switch (row.type) {
    case "day":
      return dayTitle(row.at);
    case "unread":
      return t("New messages");
    case "replies":
      if (!row.root) return t("Original message unavailable");
      return row.root.replies?.count ? repliesText(row.root.replies.count) : t("No replies yet");
    case "system":
      return eventText(row.message.from, row.message.event, live, nounOf(c));
    case "withheld":
      return t("Messages sent while you were not a member are hidden");
    case "unavailable":
      return historyText();
    case "waiting":
      return t("{count} more waiting to be sent|{count} more waiting to be sent", { count: row.count });
  }
}
