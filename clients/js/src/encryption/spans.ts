// Sets of sequences, as ascending spans that do not touch. Unlike those of ranges.ts, they are never cut short silently.
import { missing, within } from "../ranges.js";
import type { Span } from "../store.js";
import type * as wire from "../wire/schema.js";

/** How many spans a note has in one list. */
export const spansMax = 256;

export function union(a: readonly Span[], b: readonly Span[]): Span[] {
  const out: Span[] = [];
  for (const span of [...a, ...b].sort((x, y) => x[0] - y[0])) if (span[0] <= span[1]) append(out, ...span);
  return out;
}

/** Adds a span that does not start before the last one, in place. */
export function append(spans: Span[], from: number, to = from): void {
  const last = spans.at(-1);
  if (last && from <= last[1] + 1) spans[spans.length - 1] = [last[0], Math.max(last[1], to)];
  else spans.push([from, to]);
}

export const subtract = (a: readonly Span[], b: readonly Span[]): Span[] => a.flatMap(([from, to]) => missing(b, from, to));

export const intersect = (a: readonly Span[], b: readonly Span[]): Span[] => a.flatMap(([from, to]) => within(b, from, to));

/** Returns a superset with at most `max` spans, by closing the smallest gaps. */
export function covering(spans: Span[], max = spansMax): Span[] {
  if (spans.length <= max) return spans;
  const gaps = missing(spans, spans[0]![0], spans.at(-1)![1]).sort((x, y) => x[1] - x[0] - (y[1] - y[0]));
  return union(spans, gaps.slice(0, spans.length - max));
}

export const same = (a: readonly Span[], b: readonly Span[]): boolean =>
  a.length === b.length && a.every(([from, to], i) => from === b[i]![0] && to === b[i]![1]);

export const toWire = (spans: readonly Span[]): wire.Span[] => spans.map(([from, to]) => ({ from, to }));

/** Reads another device's spans, as far as they end at or before a sequence. */
export const fromWire = (spans: readonly wire.Span[], last: number): Span[] =>
  union(
    [],
    spans.slice(0, spansMax).map(({ from, to }) => [Math.max(from, 1), Math.min(to, last)]),
  );
