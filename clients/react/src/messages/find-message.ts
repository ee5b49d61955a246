// Finds messages by reading history, which also works in encrypted conversations, and offline in what the device holds.
import type { HistoryQuery, Message, Page, Range } from "@parleychat/client";
import { sentAt } from "../base/format.ts";

/** Reads a page of one conversation. */
export type ReadPage = (query: HistoryQuery) => Promise<Page>;

/** How many pages one search reads, and the sequences in a page. */
const readsMax = 100;
const probeSize = 50;
/** A search continues only through ranges with hardly a visible message, where large pages cost little. */
const sweepSize = 500;

export interface DateResult {
  readonly seq: number | undefined;
  /** Set if the search has stopped early, and `seq` is only the closest so far. It continues the search. */
  readonly more: (() => Promise<DateResult>) | undefined;
}

export const offline = () => Object.assign(new Error("the device does not hold these messages, and is offline"), { code: "network" });

/** System and deleted messages are left out, because those of an imported conversation are newer than the messages after them. */
const messagesOf = (page: Page) =>
  page.items.filter((item): item is Message => item.type === "message" && item.kind !== "system" && !item.deleted);

/** Finds the first message that was sent at `time` or later, by binary search. */
export function firstSince(read: ReadPage, last: number, time: number): Promise<DateResult> {
  let [older, found] = [0, Infinity];
  const matters = ({ from, to }: Range) => from <= to && to > older && from < found;
  const missed: Range[] = [];
  let open = [{ from: 1, to: last }].filter(matters);
  async function search(size: number): Promise<DateResult> {
    for (let reads = 0; open.length > 0 && reads < readsMax; reads++) {
      // A page without messages rules out neither side. So the search takes turns: the newest range, the oldest, the widest.
      const widest = open.reduce((a, b) => (a.to - a.from > b.to - b.from ? a : b));
      const range = [open.at(-1), open[0], widest][reads % 3]!;
      const from = Math.max(range.from, Math.floor((range.from + range.to - size) / 2));
      const to = Math.min(range.to, from + size - 1);
      const page = await read({ before: to + 1, limit: to - from + 1 });
      if (page.partial) missed.push({ from, to: page.from - 1 });
      for (const m of messagesOf(page)) {
        if (sentAt(m) >= time) found = Math.min(found, m.seq);
        else if (m.seq < found) older = m.seq;
      }
      const sides = [
        { from: range.from, to: from - 1 },
        { from: to + 1, to: range.to },
      ];
      open = open.flatMap((other) => (other === range ? sides : other)).filter(matters);
    }
    if (missed.some(matters)) throw offline();
    return { seq: found < Infinity ? found : undefined, more: open.length > 0 ? () => search(sweepSize) : undefined };
  }
  return search(probeSize);
}
