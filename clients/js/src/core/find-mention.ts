import type { HistoryQuery, Item, Message } from "../api.js";
import { ParleyError } from "../errors.js";
import type { MentionQuery, MentionResult } from "../find-api.js";
import { fromHex } from "../wire/bytes.js";
import type { Asker } from "./ask.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";
import { pageMax } from "./pull.js";

/** How many sequences one call reads if the server names no mention. */
const scanMax = 5_000;

/**
 * Finds the first unread mention. The server only suggests where to look: the device checks each message, after decrypting it.
 * It reads the unread messages in order if it is offline, or if no suggestion holds.
 */
export async function findMention(core: Core, asker: Asker, id: string, q: MentionQuery): Promise<MentionResult> {
  const { state } = core.offline ? { state: undefined } : await asker.ask({ state: { conversation: fromHex(id) } }, true);
  if (state && core.session) core.inbox.state(core.session, state);
  const v = core.conversations.get(id);
  if (!v) throw new ParleyError("unknown", `unknown conversation ${id}`);
  const threads = v.unreadThreads.filter((t) => t.mentions !== 0 && !q.timelineOnly && (!q.thread || t.root === q.thread));
  const spans = [...threads, ...(v.sum("mentions") > 0 ? [{ first: v.r.read + 1, last: v.r.last }] : [])];
  const from = Math.max(Math.min(...spans.map((span) => span.first)), (q.after ?? 0) + 1);
  const to = Math.max(...spans.map((span) => span.last));
  const matches = matcher(core, v, q);

  async function look(query: HistoryQuery): Promise<Message | undefined> {
    const page = await core.calls.history(id, query);
    const message = page.items.find(matches);
    if (!message && page.partial) throw new ParleyError("network", "the device does not hold these messages, and is offline");
    return message;
  }

  const named = state?.mentionedIn ?? [];
  for (const seq of named.filter((seq) => seq >= from && seq <= to)) {
    const message = await look({ after: seq - 1, limit: 1 });
    if (message) return { message };
  }
  if (named.length > 0 && named.length >= v.waiting.mentions && state!.read >= v.r.read && !v.r.encryptedSince) return {};
  for (let after = from - 1; after < to; after += pageMax) {
    if (after + 1 - from >= scanMax) return { next: after };
    const message = await look({ after, limit: pageMax });
    if (message) return { message };
  }
  return {};
}

function matcher(core: Core, v: Conv, { thread, timelineOnly }: MentionQuery) {
  const blocked = [...core.conversations.values()].flatMap(({ r }) => (r.blocked && r.members[0]?.user) || []);
  const unread = (m: Message) =>
    m.threadOnly ? !timelineOnly && v.unreadThreads.some((t) => t.root === m.thread && t.first <= m.seq) : m.seq > v.r.read;
  return (m: Item): m is Message => {
    if (m.type !== "message" || m.own || m.deleted || blocked.includes(m.from) || (thread && m.thread !== thread)) return false;
    return (!!m.mentionsEveryone || m.mentions.includes(core.meta.user)) && unread(m);
  };
}
