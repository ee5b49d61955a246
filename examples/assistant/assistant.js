// An assistant that answers direct messages and support tickets, until it hands over to a person.
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { verifyWebhook } from "@parleychat/server";
import { quoteQuestions, textOf, turnsOf } from "./history.js";
import { complete } from "./model.js";
import { connect } from "./parley.js";

for (const name of ["PARLEY_KEY", "WEBHOOK_SECRET", "MODEL_URL", "MODEL"]) {
  if (!process.env[name]) throw new Error(`set the environment variable ${name}`);
}
const { PARLEY_URL = "http://127.0.0.1:8080", PARLEY_KEY, WEBHOOK_SECRET, AGENT = "maya", PORT = 3000 } = process.env;
const parley = connect(PARLEY_URL, PARLEY_KEY, process.env.PARLEY_TENANT);
const me = "assistant";
const handOverSentence = "I am passing this on to a colleague.";
const instructions = `You are a support assistant. Answer briefly, in Markdown. You cannot see attached files.
If you cannot help, or the user asks for a person, end with exactly this sentence: ${handOverSentence}`;
const windowSize = 30;
const bodyMax = 16 << 20;

/** The IDs of the questions whose answers are being written. */
const answering = new Set();

/** Returns the newest messages of the timeline, or those of a thread after what led to it. */
async function recent(id, thread) {
  const { messages } = await parley.inspectMessages(id, { limit: windowSize, ...(thread && { before: thread + 1 }) });
  const { replies = [] } = thread ? await parley.adminGetThread(id, thread, { limit: windowSize, before: Number.MAX_SAFE_INTEGER }) : {};
  return [...messages.filter((m) => !m.thread), ...replies].slice(-windowSize).map((m) => ({ ...m, text: textOf(m) }));
}

/** Reads a message, and answers the newest question of its thread or timeline, unless that has an answer. */
async function answer(id, message) {
  const chat = await parley.inspectConversation(id);
  const markRead = () => parley.markAs(id, me, { read: message.seq });
  if (chat.members.some(({ user }) => user === me)) await markRead();
  if (!textOf(message)) return;
  const people = chat.members.filter(({ user }) => user !== me);
  const isTicket = chat.backend_owned && chat.metadata?.queue === "support";
  if (people.length !== 1 || !(isTicket || chat.kind === "direct")) return; // a second person has taken over

  const messages = await recent(id, message.thread);
  const question = messages.findLast((m) => m.from === people[0].user && m.text && !m.notice && m.thread === message.thread);
  if (!question) return;
  const { seq, message_id: key } = question;
  if (messages.some((m) => m.from !== question.from && m.kind === "text" && !m.notice && (m.reply_to ?? m.seq) >= seq)) return;
  if (chat.members.length === 1) await parley.adminAddMembers(id, { users: [me], share_history: true }).then(markRead);
  if (answering.has(key)) return;
  answering.add(key);
  const history = messages.filter((m) => m.text && !m.failed && !m.notice && m.seq <= seq);
  // The webhook waits only for the start of the reply.
  await new Promise((started, failed) => {
    reply(chat, history, question, started)
      .catch((error) => {
        console.error(`cannot answer message ${key}:`, error);
        failed(error);
      })
      .finally(() => answering.delete(key));
  });
}

/** Streams a reply. If `write` throws, readers see that the reply has failed, and can retry. */
async function reply(chat, history, question, started) {
  const turns = [{ role: "system", content: instructions }, ...turnsOf(history, question.from)];
  let text = "";
  async function* write() {
    started();
    for await (const part of question.text.trim() === "/human" ? [handOverSentence] : complete(turns)) {
      yield (text + part).trim() ? part : "";
      text += part; // not reached if a reader has stopped the reply
    }
    if (!text.trim()) throw new Error("the model's answer is blank");
    if (text.includes(handOverSentence)) await handOver(chat, history, question.from);
  }
  const message = { from: me, reply_to: question.seq, markdown: true, thread: question.thread, thread_only: question.thread_only };
  const { seq } = await parley.streamReply(chat.id, write(), message, { idempotencyKey: question.message_id });
  if (!text.trim()) await parley.editAnyMessage(chat.id, seq, { text: "Stopped." }); // an empty reply counts as failed
}

/** Adds the agent to the ticket. A direct conversation cannot get a third member, so its user gets a ticket. */
async function handOver(chat, history, user) {
  const ticket = { kind: "group", title: "Support", members: [user], external_id: `ticket-${user}`, metadata: { queue: "support" } };
  const { id } = chat.kind === "direct" ? await parley.createConversationAs(ticket) : chat;
  await parley.adminAddMembers(id, { users: [user, AGENT], share_history: true });
  const text = ["A colleague will answer here.", ...(chat.kind === "direct" ? quoteQuestions(history, user) : [])].join("\n\n");
  await parley.postMessage(id, { from: me, notice: true, text, mentions: [AGENT] });
}

await parley.importUsers({ users: [{ user: me, name: "Assistant", service: true }, { user: AGENT }] });
createServer(async (request, response) => {
  if (!(Number(request.headers["content-length"]) <= bodyMax)) return response.writeHead(413).end();
  try {
    for (const { type, subject, data } of await verifyWebhook(WEBHOOK_SECRET, await buffer(request), request.headers)) {
      if (type !== "parley.message.created.v1" || data.actor?.user === me || data.kind === "ciphertext" || data.imported) continue;
      await answer(subject, data).catch((error) => {
        if (error.temporary) throw error; // Parley then repeats the request
        console.error(`skipping conversation ${subject}: ${error.message}`);
      });
    }
    response.writeHead(204).end();
  } catch (error) {
    console.error(error);
    response.writeHead(error.code === "bad_signature" ? 401 : 503).end();
  }
}).listen(PORT, "127.0.0.1", () => console.log(`waiting for webhooks on port ${PORT}`));
