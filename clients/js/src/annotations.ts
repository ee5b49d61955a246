// A message's annotations as the stores keep them. A new type needs no code here.
import type { AmendmentRecord, AnnotationRecord, Annotations, SummaryRecord } from "./store.js";
import { toHex } from "./wire/bytes.js";
import type * as wire from "./wire/schema.js";

function recordOf({ value, mine, count, tallies, incomplete }: wire.Annotation): AnnotationRecord {
  return { value: toHex(value), mine: toHex(mine), count, tallies, incomplete };
}

/** Returns the properties of a record that come from annotations, if there are any. */
export function annotationsOf(list: readonly wire.Annotation[]): { annotations: Annotations; summary?: SummaryRecord } | undefined {
  if (list.length === 0) return undefined;
  const summary = list.find((w) => w.thread)?.thread;
  return { annotations: Object.fromEntries(list.map((w) => [w.type, recordOf(w)])), ...(summary && { summary }) };
}

function mapped(annotations: Annotations, change: (a: AnnotationRecord, type: number) => AnnotationRecord): Annotations {
  return Object.fromEntries(Object.entries(annotations).map(([type, a]) => [type, change(a, Number(type))]));
}

/** Returns the annotations after an amendment. A push leaves out the user's own values that it does not change. */
export function amendedAnnotations(known: Annotations | undefined, { annotations, news, own }: AmendmentRecord): Annotations | undefined {
  if (!annotations || !news) return annotations;
  return mapped(annotations, (a, type) => (type === own ? a : { ...a, mine: known?.[type]?.mine ?? "" }));
}

/** Returns the users whom annotations name. */
export function annotators(annotations: Annotations = {}): string[] {
  return Object.values(annotations).flatMap((a) => a.tallies.flatMap((tally) => tally.users));
}

/** Returns annotations in which each user is replaced. */
export function withUsers(annotations: Annotations, replace: (user: string) => string): Annotations {
  return mapped(annotations, (a) => ({ ...a, tallies: a.tallies.map(({ count, users }) => ({ count, users: users.map(replace) })) }));
}
