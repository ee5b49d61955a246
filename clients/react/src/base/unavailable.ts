import type { Item, Message, Withheld } from "@parleychat/client";

/** A run of encrypted messages that were sent while this device was not in the group. */
interface Unavailable extends Withheld {
  readonly unavailable: true;
}

export const isUnavailable = (item: Item | undefined): item is Unavailable => !!item && "unavailable" in item;

/** A message that is requested from its author keeps its own row, where it will appear. */
export const belongsInRun = (i: Item): i is Message => i.type === "message" && i.unreadable === "history" && !i.waiting;

/** Replaces each run of such messages, and each run of withheld ones, with one item. A run is drawn as one row, so it must also
 * count as one item towards the timeline's limit. */
export function foldUnavailable(items: readonly Item[]): readonly Item[] {
  const folded: Item[] = [];
  for (const i of items) {
    const item: Item | Unavailable = belongsInRun(i)
      ? { type: "withheld", conversation: i.conversation, from: i.seq, to: i.seq, unavailable: true }
      : i;
    const last = folded.at(-1);
    if (item.type === "withheld" && last?.type === "withheld" && isUnavailable(item) === isUnavailable(last))
      folded[folded.length - 1] = { ...last, to: Math.max(last.to, item.to) };
    else folded.push(item);
  }
  return folded;
}
