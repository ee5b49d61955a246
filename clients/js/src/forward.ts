// Makes a copy of a message: for another conversation, or as the retry of a failed reply.
import type { Body, ClientApi, ConversationId, DataKind, MediaId, Message, SendOptions } from "./api.js";
import type { Link } from "./core/calls.js";
import { download } from "./download.js";
import { ParleyError } from "./errors.js";

/** The arguments of `send`. */
export type Copy = readonly [body: Body, options: SendOptions];

/** Implements `Client.forward`. The copy has the body, the files, and a location or link card. Nothing points to the source. */
export async function forward(
  c: ClientApi,
  link: Link,
  from: ConversationId,
  seq: number,
  to: ConversationId,
  copy = copyFile,
): Promise<Copy> {
  const m = await messageAt(c, from, seq);
  const body = bodyOf(m);
  const media: MediaId[] = [];
  for (const file of m.media) media.push(await copy(c, link, from, file, to));
  const card = m.card && (m.card.type === "location" || m.link) && { card: m.card };
  return [body, { forwarded: true, media, markdown: !!m.markdown, ...card }];
}

/** How many messages before a reply without `replyTo` are searched for its question. */
const questionDistanceMax = 50;

/** Implements `Client.retryReply`. The copy has all that an assistant may have reacted to. */
export async function retryReply(c: ClientApi, link: Link, id: ConversationId, seq: number, copy = copyFile): Promise<Copy> {
  const reply = await messageAt(c, id, seq);
  if (!reply.failed) throw new ParleyError("bad_request", `message ${seq} is not a failed reply`);
  const question = await questionOf(c, id, reply);
  if (!question?.own) throw new ParleyError("not_allowed", "only the user who asked can retry a reply");
  const body = bodyOf(question);
  const media: MediaId[] = [];
  for (const file of question.media) media.push(await copy(c, link, id, file, id));
  const { replyTo = 0, thread = 0, threadOnly = false, markdown = false, forwarded, metadata, card } = question;
  const mentions = question.mentions.filter((user) => user !== ""); // an erased user has no name
  const key = `retry-reply:${seq}:${reply.at.getTime()}`; // a restored server uses sequences again
  return [
    body,
    { key, replyTo, thread, threadOnly, markdown, forwarded, mentions, media, ...(metadata && { metadata }), ...(card && { card }) },
  ];
}

/** In a thread, `replyTo` is the root by default, so the user's last message in that thread is the question. */
async function questionOf(c: ClientApi, id: ConversationId, { seq, replyTo, thread }: Message): Promise<Message | undefined> {
  if (replyTo && replyTo !== thread) return messageAt(c, id, replyTo);
  const { items } = await c.history(id, { before: seq, limit: questionDistanceMax });
  const own = items.filter((m): m is Message => m.type === "message" && m.own && m.kind !== "system");
  return own.filter((m) => (thread ? (m.thread ?? m.seq) === thread : !m.threadOnly)).at(-1);
}

async function messageAt(c: ClientApi, id: ConversationId, seq: number): Promise<Message> {
  const { items, partial } = await c.history(id, { after: seq - 1, limit: 1 });
  const [m] = items;
  if (!m && partial) throw new ParleyError("network", `not connected, and this device does not hold message ${seq}`);
  if (m?.type !== "message" || m.seq !== seq) throw new ParleyError("unknown", `there is no message ${seq}`);
  return m;
}

function bodyOf(m: Message): Body {
  if (m.deleted) throw new ParleyError("unknown", `there is no message ${m.seq}`);
  if (m.streaming) throw new ParleyError("bad_request", `message ${m.seq} is still being written`);
  if (!["text", "image", "video", "audio", "document"].includes(m.kind))
    throw new ParleyError("bad_request", `cannot copy a message of kind ${m.kind}`);
  return m.text ?? { kind: m.kind as DataKind, data: m.data ?? new Uint8Array() };
}

/** The server copies a plain file to a plain conversation. Any other goes through this device. */
async function copyFile(c: ClientApi, link: Link, from: ConversationId, media: MediaId, to: ConversationId): Promise<MediaId> {
  const decrypted = await link.call("encryption", "openFile", from, media).catch((e: ParleyError) => {
    if (e.code !== "unsupported") throw e; // without the encryption layer, only plain messages are readable
  });
  if (decrypted) return c.upload(to, decrypted as Blob);
  try {
    return await link.call("forwardFile", to, from, media);
  } catch (e) {
    if (!["encrypted", "unsupported"].includes((e as ParleyError).code)) throw e;
  }
  // A page may not be allowed to follow a redirect to the object store.
  return c.upload(to, await download((await c.url(from, media)) + "?relay"));
}
