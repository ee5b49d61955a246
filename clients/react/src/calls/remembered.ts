// What the browser remembers of a user's calls, because the SDK's state does not have it.
import type { CurrentCall } from "@parleychat/client/calls";
import { kept, tabKept } from "../base/kept.ts";

type CallId = Pick<CurrentCall, "conversation" | "seq">;

/** The last call of this tab. It outlasts a reload. */
export interface LastCall extends CallId {
  readonly muted: boolean;
  readonly camera: boolean;
  /** When this tab saw the answer, as `Date.now()` counts. */
  readonly answeredAt: number | undefined;
  /** The user has left it on purpose. */
  readonly left?: boolean;
}

export function lastCall(user: string): LastCall | null {
  try {
    return JSON.parse(tabKept.get(`call.last.${user}`) ?? "null") as LastCall | null;
  } catch {
    return null;
  }
}

export const setLastCall = (user: string, call: LastCall): void => tabKept.set(`call.last.${user}`, JSON.stringify(call));

const cancelledMax = 100;
const cancelled = () => kept.get("call.cancelled")?.split(" ") ?? [];
/** The list outlasts a logout, so it has only a part of each conversation's ID. */
const keyOf = ({ conversation, seq }: CallId) => `${conversation.slice(-6)}/${seq}`;

/** Whether the caller hung up in this browser before anyone answered. */
export const wasCancelled = (call: CallId): boolean => cancelled().includes(keyOf(call));

export const setCancelled = (call: CallId): void =>
  kept.set("call.cancelled", [...cancelled(), keyOf(call)].slice(-cancelledMax).join(" "));
