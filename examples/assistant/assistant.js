// An assistant that answers direct messages and support tickets, until it hands over to a person.
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { Parley, verifyWebhook } from "@parleychat/server";
import { complete } from "./model.js";

for (const name of ["PARLEY_KEY", "WEBHOOK_SECRET", "MODEL_URL", "MODEL"]) {
  if (!process.env[name]) throw new Error(`set the environment variable ${name}`);
}
const { PARLEY_URL = "http://127.0.0.1:8080", PARLEY_KEY, WEBHOOK_SECRET, AGENT = "maya", PORT = 3000 } = process.env;
const parley = new Parley({ url: PARLEY_URL, key: PARLEY_KEY });
const me = "assistant";
const handOverSentence = "I am passing this on to a colleague.";
const instructions = `You are a support assistant. Answer briefly, in Markdown.
If you cannot help, or the user asks for a person, end with exactly this sentence: ${handOverSentence}`;
const bodyMax = 16 << 20;

/** The IDs of the questions whose answers are being written. */
const answering = new Set();

/** Answers a conversation's newest question, unless it has an answer. It returns once the reply has started. */
async function answer(id) {
  const chat = await parley.inspectConversation(id);
  const people = chat.members.filter(({ user }) => user !== me);
  const isTicket = chat.backend_owned && chat.metadata?.queue === "support";
  if (people.length !== 1 || !(isTicket || chat.kind === "direct")) return; // a second person has taken over

  const { messages } = await parley.inspectMessages(id, { limit: 30 });
  const question = messages.findLast((m) => m.from === people[0].user && m.text && !m.notice);
  if (!question) return;
  const { seq, message_id: key } = question;
  if (messages.some((m) => m.from !== question.from && m.kind === "text" && !m.notice && (m.reply_to ?? m.seq) >= seq)) return;
  if (chat.members.length === 1) await parley.adminAddMembers(id, { users: [me], share_history: true });
  if (answering.has(key)) return;
  answering.add(key);
  await new Promise((started, failed) => {
    parley
      .streamReply(id, write(chat, messages, question, started), { from: me, reply_to: seq, markdown: true }, { idempotencyKey: key })
      .catch((error) => {
        console.error(`cannot answer message ${key}:`, error);
        failed(error);
      })
      .finally(() => answering.delete(key));
  });
}

/** Yields the parts of a reply. If it throws, readers see that the reply has failed, and can retry. */
async function* write(chat, messages, question, started) {
  started();
  const turns = messages
    .filter((m) => m.text && !m.failed && !m.notice && m.seq <= question.seq)
    .map((m) => ({ role: m.from === question.from ? "user" : "assistant", content: m.text }));
  const parts = question.text.trim() === "/human" ? [handOverSentence] : complete([{ role: "system", content: instructions }, ...turns]);
  let text = "";
  for await (const part of parts) {
    text += part;
    yield part;
  }
  if (text.includes(handOverSentence)) await handOver(chat, question.from);
}

/** Adds the agent to the ticket. A direct conversation cannot get a third member, so its user gets a ticket. */
async function handOver(chat, user) {
  const ticket = { kind: "group", title: "Support", members: [user], external_id: `ticket-${user}`, metadata: { queue: "support" } };
  const { id } = chat.kind === "direct" ? await parley.createConversationAs(ticket) : chat;
  await parley.adminAddMembers(id, { users: [user, AGENT], share_history: true });
  await parley.postMessage(id, { from: me, notice: true, text: "A colleague will answer here.", mentions: [AGENT] });
}

await parley.importUsers({ users: [{ user: me, name: "Assistant" }, { user: AGENT }] });
createServer(async (request, response) => {
  if (!(Number(request.headers["content-length"]) <= bodyMax)) return response.writeHead(413).end();
  try {
    for (const { type, subject, data } of await verifyWebhook(WEBHOOK_SECRET, await buffer(request), request.headers)) {
      if (type !== "parley.message.created.v1" || data.actor?.user === me || !data.text || data.imported) continue;
      await answer(subject).catch((error) => {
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
