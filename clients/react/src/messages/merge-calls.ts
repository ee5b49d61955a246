import type { Item, Message } from "@parleychat/client";

/** Shows a call that has moved as one: its last message, with the duration of all parts. A part that has replies or a pin stays. */
export function mergeCalls(items: readonly Item[]): readonly Item[] {
  const merged: Item[] = [];
  for (const item of items) {
    const { call } = item as Message;
    const earlier = call?.follows ? (merged as Message[]).find((m) => m.seq === call.follows) : undefined;
    if (call && earlier?.call?.status === "moved" && !earlier.replies && !earlier.pinned) {
      merged.splice(merged.indexOf(earlier), 1);
      const duration = (earlier.call.duration ?? 0) + (call.duration ?? 0);
      merged.push({ ...(item as Message), call: { ...call, duration, joined: call.joined || earlier.call.joined } });
    } else {
      merged.push(item);
    }
  }
  return merged;
}
