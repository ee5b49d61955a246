import type { DeviceNotice, Draft, Item, Message } from "@parleychat/client";
import { dayOf, sentAt } from "../base/format.ts";
import { writtenAt } from "../base/server-time.ts";

/** Row is one line of the conversation as it is drawn. */
export type Row =
  | { type: "day"; key: string; at: number }
  | { type: "unread"; key: string }
  | { type: "replies"; key: string; root: Message | undefined }
  | { type: "system"; key: string; message: Message }
  | { type: "withheld"; key: string }
  | { type: "unavailable"; key: string }
  | { type: "devices"; key: string; notice: DeviceNotice }
  | { type: "message"; key: string; message: Message; first: boolean; last: boolean }
  | { type: "draft"; key: string; draft: Draft; first: boolean; last: boolean }
  | { type: "waiting"; key: string; count: number };

const together = 10 * 60_000; // messages of one sender within this stand as one group
const draftsMost = 60; // drawn; what waits besides is counted

/** rowsOf lays out messages and drafts: days between them, groups of one sender. */
export function rowsOf(
  items: readonly Item[],
  drafts: readonly Draft[],
  unread: number | undefined,
  notices: readonly DeviceNotice[],
  user = "",
): Row[] {
  const rows: Row[] = [];
  let day = -1;
  let before: { from: string; at: number } | null = null;
  let marked = false;

  const place = (from: string, at: number): boolean => {
    const first = !before || before.from !== from || at - before.at > together || dayOf(at) !== day;
    const above = rows[rows.length - 1];
    if (!first && above && (above.type === "message" || above.type === "draft")) above.last = false;
    before = { from, at };
    return first;
  };
  const dayLine = (at: number, key: string) => {
    const d = dayOf(at);
    if (d === day) return;
    day = d;
    before = null;
    rows.push({ type: "day", key: `day ${d} ${key}`, at });
  };

  let noticed = 0;
  const noticesBefore = (seq: number) => {
    const shown = new Set<string>();
    for (let n = notices[noticed]; n && n.after < seq; n = notices[++noticed]) {
      const what = `${n.kind} ${n.user}`;
      if (shown.has(what)) continue;
      shown.add(what);
      dayLine(n.at.getTime(), "");
      before = null;
      rows.push({ type: "devices", key: `devices ${n.after} ${what}`, notice: n });
    }
  };

  for (const [n, i] of items.entries()) {
    noticesBefore(i.type === "message" ? i.seq : i.from);
    if (i.type === "withheld" && i.unavailable) {
      if (rows.at(-1)?.type !== "unavailable") rows.push({ type: "unavailable", key: `unavailable ${i.to}` });
      before = null;
      continue;
    }
    if (i.type === "withheld") {
      if (!comes(items[n + 1], user)) continue; // the user has deleted them for themselves
      rows.push({ type: "withheld", key: `withheld ${i.from}` });
      before = null;
      continue;
    }
    const at = sentAt(i);
    if (!i.deleted) dayLine(at, ""); // a deleted message has lost its original time, if it was imported
    if (!marked && unread !== undefined && i.seq >= unread && !i.own && i.kind !== "system") {
      marked = true;
      before = null;
      rows.push({ type: "unread", key: "unread" });
    }
    if (i.kind === "system") {
      before = null;
      rows.push({ type: "system", key: `m${i.seq}`, message: i });
    } else {
      if (i.notice) before = null;
      const first = place(i.own ? "own" : i.from, at);
      if (i.notice) before = null;
      rows.push({ type: "message", key: `m${i.seq}`, message: i, first, last: true });
    }
  }

  noticesBefore(Infinity);

  const shown = drafts.slice(0, draftsMost);
  for (const d of shown) {
    const at = writtenAt(d);
    dayLine(before ? Math.max(at, (before as { at: number }).at) : at, "draft");
    const first = place("own", at);
    rows.push({ type: "draft", key: `d${d.id}`, draft: d, first, last: true });
  }
  if (drafts.length > shown.length) rows.push({ type: "waiting", key: "waiting", count: drafts.length - shown.length });
  return distinct(rows);
}

/** comes says that somebody comes with this message: before it he did not belong here. */
const comes = (i: Item | undefined, user: string): boolean =>
  i?.type === "message" && (i.event?.type === "added" ? i.event.users.includes(user) : i.event?.type === "joined" && i.own);

/** distinct makes keys differ where a clock that went back made a day come twice. */
function distinct(rows: Row[]): Row[] {
  const seen = new Set<string>();
  for (const r of rows) {
    while (seen.has(r.key)) r.key += "'";
    seen.add(r.key);
  }
  return rows;
}
