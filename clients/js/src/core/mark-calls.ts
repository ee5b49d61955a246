import { checkRoot } from "../thread.js";
import { fromHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import { onlineWait, type Asker } from "./ask.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";
import type { Lookup } from "./lookup.js";

type Needs = Pick<Core, "conversations" | "marks" | "meta" | "online" | "put" | "settled" | "threadMarks">;

/** The calls that set the user's read marks and preferences. */
export function markCalls(core: Needs, asker: Asker, lookup: Lookup) {
  async function sendFlags(id: string, flag: { next?: boolean | undefined }): Promise<void> {
    try {
      do {
        const markUnread = flag.next;
        flag.next = undefined;
        const v = core.conversations.get(id);
        // A read mark that came to the server after the flag would clear it.
        if (markUnread && v && v.r.read > v.r.confirmedRead) await sendReadMark(core, asker, v);
        await asker.ask({ prefer: { conversation: fromHex(id), markUnread } }, true);
      } while (flag.next !== undefined);
    } finally {
      core.marks.flags.delete(id);
    }
  }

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

    async prefer(id: string, change: Pick<Init<wire.Prefer>, "muteUntil" | "archive" | "pin">): Promise<void> {
      await asker.inTurn("prefer " + id, () => asker.ask({ prefer: { conversation: fromHex(id), ...change } }, true));
    },

    /** Requests can overtake each other, so a conversation has one in flight. The latest value that was set meanwhile follows it. */
    async markUnread(id: string, unread: boolean): Promise<void> {
      const { flags } = core.marks;
      const flag = flags.get(id) ?? {};
      flags.set(id, flag);
      flag.next = unread;
      await (flag.done ??= sendFlags(id, flag));
    },
  };
}

/** Sends the read mark and waits for its confirmation, unless the server was restored since it was set. */
export async function sendReadMark(core: Pick<Core, "meta" | "online" | "put">, asker: Asker, v: Conv): Promise<void> {
  await core.online(onlineWait);
  const { r } = v;
  const { id, read, timelineOnly } = r;
  if (r.incarnation !== core.meta.incarnation) return;
  await asker.ask({ acknowledge: { marks: [{ conversation: fromHex(id), read, timelineOnly }] } }, true);
  if (v.r !== r) return;
  r.confirmedRead = Math.max(r.confirmedRead, read);
  core.put(v);
}
