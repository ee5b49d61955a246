// Where a reply goes, and what it does to the summary on its root.
import type { ClientApi, ConversationId, SendOptions } from "./api.js";
import { ParleyError } from "./errors.js";
import type { ExtrasRecord, MessageRecord, ReplyRecord, SummaryRecord } from "./store.js";

const authorsMax = 3;

export function checkRoot(root: number): void {
  if (!Number.isSafeInteger(root) || root < 1) throw new ParleyError("bad_request", `a thread's root must be a sequence, not ${root}`);
}

/** Returns the fields that put a message into a thread, if it has one. A reply to a reply goes into the same thread. */
export function inThread(client: ClientApi, id: ConversationId, options: SendOptions): Promise<ExtrasRecord> | undefined {
  const { thread, threadOnly = false, replyTo } = options;
  if (thread === undefined || thread === 0) {
    if (threadOnly) throw new ParleyError("bad_request", "threadOnly needs a thread");
    return undefined;
  }
  checkRoot(thread);
  // Apps without threads show the quote.
  return rootOf(client, id, thread).then((root) => ({ thread: root, threadOnly, replyTo: replyTo || thread }));
}

/** If the message cannot be read now, the server decides whether it is a root. */
async function rootOf(client: ClientApi, id: ConversationId, seq: number): Promise<number> {
  const online = client.connection.status === "online";
  const reading = online ? client.history(id, { after: seq - 1, limit: 1 }) : client.messages(id, { from: seq, to: seq });
  const item = (await reading.catch(() => undefined))?.items[0];
  return (item?.type === "message" && item.thread) || seq;
}

/** Returns a root's summary with a reply, unless it has that already. */
export function withReply({ summary, from }: MessageRecord, reply: ReplyRecord): SummaryRecord {
  if (summary && reply.seq <= summary.last) return summary;
  return {
    replies: (summary?.replies ?? 0) + 1,
    last: reply.seq,
    lastAt: reply.at,
    authors: [...new Set([reply.from, ...(summary?.authors ?? [])])].slice(0, authorsMax),
    following: reply.follows || (summary?.following ?? (reply.direct || from === reply.user)),
  };
}
