import { checkRoot } from "../thread.js";
import type { Core } from "./core.js";
import type { Lookup } from "./lookup.js";
import type { Preferred } from "./preferences.js";

type Needs = Pick<Core, "conversations" | "marks" | "preferences" | "settled" | "threadMarks">;

/** The calls that set the user's read marks and preferences. */
export function markCalls(core: Needs, lookup: Lookup) {
  return {
    async markRead(id: string, seq: number, timelineOnly = false): Promise<void> {
      if (!core.conversations.has(id)) await lookup.load(id);
      const v = lookup.get(id);
      if (!timelineOnly) core.threadMarks.readAll(v, seq);
      await core.marks.read(v, seq, timelineOnly);
      if (v.r.threadMarks?.length) await core.settled();
    },

    async markThreadRead(id: string, root: number, seq: number): Promise<void> {
      checkRoot(root);
      if (!core.conversations.has(id)) await lookup.load(id);
      core.threadMarks.read(lookup.get(id), root, seq);
      await core.settled();
    },

    prefer: (id: string, change: Preferred): Promise<void> => core.preferences.set(id, change),
    markUnread: (id: string, markUnread: boolean): Promise<void> => core.preferences.set(id, { markUnread }),
  };
}
