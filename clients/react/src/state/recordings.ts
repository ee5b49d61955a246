import type { Prepared } from "../uploads/prepare.ts";
import type { Live } from "./live.ts";

const all = new WeakMap<Live, Map<string, Promise<Prepared>>>();

/** Returns the voice messages that were neither sent nor discarded, by input. They outlive their composer. */
export function recordingsOf(live: Live): Map<string, Promise<Prepared>> {
  if (!all.has(live)) all.set(live, new Map());
  return all.get(live)!;
}
