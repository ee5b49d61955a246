import { useEffect, useRef } from "react";
import type { ConversationId, Item, Message } from "@parleychat/client";
import { isRoom } from "@parleychat/client";
import { t } from "../base/i18n.ts";
import { blockedUsers, fromAudience } from "../base/waiting.ts";
import { useLive, type Live } from "../state/live.ts";
import { loadPlainMarkdown } from "../text/plain.ts";
import { summary } from "../text/summary.ts";

const unfinishedMax = 1_000;
/** The messages of rooms' followers are reported at most this often, so that a screen reader can keep up. */
const audienceEvery = 5_000;

/** Returns a message in one line, after its sender's name. */
export const lineOf = (m: Message, live: Live): string => (live.nameless(m) ? "" : `${live.name(m.from)}: `) + summary(m, live);

/** Reports other people's new messages, with a text for screen readers. A streamed reply is reported when it ends. */
export function useArrivals(report: (id: ConversationId, fresh: Message[], text: string) => void): void {
  const live = useLive();
  const latest = useRef(report);
  useEffect(() => {
    latest.current = report;
  });
  useEffect(() => {
    const unfinished = new Set<string>();
    let audienceAt = 0;
    async function arrived(id: ConversationId, items: readonly Item[]): Promise<void> {
      const blocked = blockedUsers(live.client);
      const messages = items.filter((i) => i.type === "message").filter((m) => !blocked.includes(m.from));
      for (const m of messages) if (m.streaming && unfinished.size < unfinishedMax) unfinished.add(`${id} ${m.seq}`);
      const fresh = messages.filter((m) => !m.own && m.kind !== "system" && m.unreadable !== "history" && !m.streaming);
      const count = fresh.length;
      if (count === 0) return;
      if (fresh.every((m) => fromAudience(live.client.conversation(id), m))) {
        if (performance.now() < audienceAt) return;
        audienceAt = performance.now() + audienceEvery;
      }
      if (fresh.some((m) => m.markdown)) await loadPlainMarkdown(); // a notification cannot be drawn again
      const last = fresh.at(-1)!;
      if (last.from && isRoom(live.client.conversation(id))) {
        // The message has carried this profile, so it costs no request.
        for (const profile of await live.client.profiles([last.from]).catch(() => [])) live.learn(profile);
      }
      const line = lineOf(last, live);
      latest.current(id, fresh, count > 1 ? `${t("{count} new message.|{count} new messages.", { count })} ${line}` : line);
    }
    const ends = [
      live.client.on("messages", ({ id, items }) => void arrived(id, items)),
      live.client.on("amended", ({ id, items }) => {
        const ended = items.filter((i) => i.type === "message" && !i.streaming && unfinished.delete(`${id} ${i.seq}`));
        void arrived(id, ended);
      }),
    ];
    return () => ends.forEach((end) => end());
  }, [live]);
}
