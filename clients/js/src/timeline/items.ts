// Lists of items that cover a range of sequences without a gap.
import type { Item, Withheld } from "../api.js";

export const startOf = (item: Item): number => (item.type === "message" ? item.seq : item.from);
export const endOf = (item: Item): number => (item.type === "message" ? item.seq : item.to);

/** Returns an item for sequences that belong to another screen. It has no row. */
export function skipped(conversation: string, from: number, to: number): Withheld & { skipped: true } {
  return { type: "withheld", conversation, from, to, skipped: true };
}

export const isRow = (item: Item): boolean => !("skipped" in item);

/** Returns the longest start of a list that has at most `count` rows. */
export function firstRows(items: readonly Item[], count: number): Item[] {
  const excess = items.filter(isRow)[count];
  return items.slice(0, excess ? items.indexOf(excess) : items.length);
}

/** Returns the longest end of a list that has at most `count` rows. */
export const lastRows = (items: readonly Item[], count: number): Item[] => firstRows([...items].reverse(), count).reverse();

/** Returns the part of a list that is within a range. */
export function within(items: readonly Item[], from: number, to: number): Item[] {
  return items
    .filter((item) => from <= to && endOf(item) >= from && startOf(item) <= to)
    .map((item) => {
      if (item.type === "message" || (item.from >= from && item.to <= to)) return item;
      return { ...item, from: Math.max(item.from, from), to: Math.min(item.to, to) };
    });
}

/** Returns a list of the same range, with newer items in place of the ones for their sequences. */
export function replaced(items: readonly Item[], newer: readonly Item[]): readonly Item[] {
  if (items.length === 0) return items;
  const from = startOf(items[0]!);
  const to = endOf(items.at(-1)!);
  for (const item of within(newer, from, to)) {
    items = [...within(items, from, startOf(item) - 1), item, ...within(items, endOf(item) + 1, to)];
  }
  return items;
}

/**
 * Joins each run of withheld sequences into one item, and each run of encrypted messages from before this device joined.
 * A message that is requested from its author keeps its own item.
 */
export function folded(items: readonly Item[]): Item[] {
  const result: Item[] = [];
  for (let item of items) {
    if (item.type === "message" && item.unreadable === "history" && !item.waiting) {
      item = { type: "withheld", conversation: item.conversation, from: item.seq, to: item.seq, unavailable: true };
    }
    const last = result.at(-1);
    if (item.type === "withheld" && last?.type === "withheld" && item.unavailable === last.unavailable && isRow(item) === isRow(last)) {
      result[result.length - 1] = { ...last, to: item.to };
    } else {
      result.push(item);
    }
  }
  return result;
}
