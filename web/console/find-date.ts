import { path, query, type Api } from "./api.ts";
import type { Messages } from "./types.ts";

const probeSize = 50;

/** Returns the sequence of a conversation's first message at `time` or later, by binary search. */
export async function firstSince(api: Api, conversation: string, time: number): Promise<number | undefined> {
  let found: number | undefined;
  // The sequences above `low` and up to `high` are still open.
  let [low, high] = [0, Infinity];
  while (low < high) {
    const middle = high === Infinity ? 0 : Math.floor((low + high) / 2);
    const { dated, last } = await datedAfter(api, conversation, middle, high);
    const next = dated.find((m) => Date.parse(m.imported ?? m.at) >= time);
    if (next && next !== dated[0]) return next.seq;
    found = next?.seq ?? found;
    if (next || dated.length === 0) high = middle;
    else [low, high] = [dated.at(-1)!.seq, Math.min(high, last)];
  }
  return found;
}

/** Reads on until a page has messages. System messages do not count: those of an import are newer than what follows them. */
async function datedAfter(api: Api, conversation: string, start: number, end: number) {
  for (let after = start; ;) {
    const { messages, to, last } = await api.get<Messages>(
      path`/conversations/${conversation}/messages` + query({ after, limit: probeSize }),
    );
    const dated = messages.filter((m) => m.kind !== "system");
    if (dated.length > 0 || to <= after || to >= Math.min(end, last)) return { dated, last };
    after = to;
  }
}
