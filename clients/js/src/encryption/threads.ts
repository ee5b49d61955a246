// Keeps an encrypted reply in the thread that its author chose. Each function runs within `Room.run`.
import type { Translated } from "../core/conversation.js";
import { toHex } from "../wire/bytes.js";
import type { Init } from "../wire/codec.js";
import type * as wire from "../wire/schema.js";
import type { Context } from "./context.js";
import { isSecret, recordOf, repliesIn } from "./plaintext.js";
import type { Room } from "./room.js";

/** The server's default and largest number of replies in a page. */
const pageDefault = 50;
const pageMax = 200;

async function agrees(room: Room, w: wire.Message, { thread, threadOnly, threadDigest }: wire.Content): Promise<boolean> {
  if (!thread || thread >= w.seq || w.thread !== thread || w.threadOnly !== threadOnly) return false;
  // The author or this device may be unable to read the root.
  if (threadDigest.length === 0) return true;
  const root = await recordOf(room, thread);
  return root ? root.digest === toHex(threadDigest) : isSecret(room, thread);
}

/** Moves a message to the timeline unless the clear fields agree with its content. It stays unread where the server counts it. */
export async function checkThread(room: Room, w: Translated, content: wire.Content): Promise<void> {
  if ((!w.thread && !w.threadOnly) || (await agrees(room, w, content))) return;
  Object.assign(w, { uncounted: w.threadOnly, thread: 0, threadOnly: false });
}

/** Adds to a page of ciphertexts the replies that this device has decrypted, and that the server has left out. */
export async function completeThread(c: Context, room: Room, q: Init<wire.GetThread>, page: wire.ThreadPage): Promise<void> {
  const { root = 0, from = 0, backward = false } = q;
  const limit = Math.min(q.limit || pageDefault, pageMax);
  const listed = new Map(page.replies.map((w) => [w.seq, w]));
  const known = await repliesIn(room, root, from, q.to || Infinity);
  const seqs = [...new Set([...listed.keys(), ...known.keys()])].sort((a, b) => (backward ? b - a : a - b));
  // Beyond the end of a partial page, the server may have replies that this device has not decrypted.
  const end = page.more ? page.replies.at(backward ? 0 : -1)?.seq : undefined;
  const replies: wire.Message[] = [];
  for (const seq of seqs) {
    if (replies.length === limit) {
      page.more = true;
      break;
    }
    const w = listed.get(seq) ?? (await fetchMessage(c, room, seq));
    if (w) replies.push(known.has(seq) ? { ...w, thread: root, threadOnly: known.get(seq)! } : w);
    if (seq === end) break;
  }
  page.replies = backward ? replies.reverse() : replies;
}

async function fetchMessage(c: Context, room: Room, seq: number): Promise<wire.Message | undefined> {
  const { items } = await c.server.ask({ history: { conversation: room.conversation, from: seq, to: seq } }, "page");
  const w = items[0]?.message;
  return w?.seq === seq && !w.deleted ? w : undefined;
}
