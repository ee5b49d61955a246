// Runs examples/assistant against a real server and a stand-in for the model. Every webhook is delivered twice at once.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { uuidOf, withLatency } from "../../../web/test/realistic.mjs";
import { binary, freePort, startServer } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { Parley } from "../node/dist/index.js";
import { answer, startModel } from "./model.mjs";
import { root } from "./project.mjs";
import { stopReply } from "./stop-reply.mjs";

const directory = mkdtempSync(join(tmpdir(), "parley-assistant-"));
const secret = `whsec_${randomBytes(32).toString("base64")}`;
const [port, model] = [await freePort(), await startModel()];
const delivered = [];
const deliver = async (webhook) => (await fetch(`http://127.0.0.1:${port}`, { method: "POST", ...webhook }).catch(() => {}))?.status ?? 503;
const relay = createServer(async (request, response) => {
  const webhook = { headers: Object.entries(request.headers).filter(([name]) => name.startsWith("webhook-")), body: await buffer(request) };
  const status = Math.max(...(await Promise.all([deliver(webhook), deliver(webhook)])));
  if (status === 204) delivered.push(webhook);
  response.writeHead(status).end();
});
const agent = uuidOf("maya");
let server, network, key, parley, assistant;

async function startAssistant() {
  const env = {
    PARLEY_URL: network.url,
    AGENT: agent,
    PARLEY_KEY: key,
    WEBHOOK_SECRET: secret,
    PORT: port,
    MODEL_URL: model.url,
    MODEL: "m",
    MODEL_KEY: "key",
  };
  assistant = spawn(process.execPath, ["assistant.js"], { cwd: directory, env });
  let output = "";
  for (const stream of [assistant.stdout, assistant.stderr]) stream.on("data", (data) => (output += data));
  await until("the assistant", () => (assistant.exitCode === null ? output.includes("waiting") : assert.fail(output)), Boolean);
}

const stopAssistant = () => assistant?.kill() && once(assistant, "close");

before(async () => {
  cpSync(`${root}examples/assistant`, directory, { recursive: true, filter: (path) => !path.endsWith("node_modules") });
  cpSync(`${root}clients/server/node`, join(directory, "node_modules/@parleychat/server"), { recursive: true });
  writeFileSync(join(directory, "secret"), secret, { mode: 0o600 });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const webhook = ["--webhook-url", `http://127.0.0.1:${relay.address().port}/`, "--webhook-secret-file", join(directory, "secret")];
  server = await startServer(["serve", "--dev", "--disk-reserve", "1MiB", "--stream-timeout", "1h", ...webhook]);
  network = await withLatency(server.port);
  key = String(execFileSync(binary, ["key", "create", "assistant", "--scope", "users,conversations,messages,read", "--data", server.data]));
  parley = new Parley({ url: server.url, key });
  await until("the key works", () => parley.listUsers().catch(() => false), Boolean);
  await startAssistant();
});

after(async () => {
  await server?.stop();
  await stopAssistant();
  network?.close();
  relay.close();
  model.close();
  rmSync(directory, { recursive: true, force: true });
});

const direct = (user) => ({ kind: "direct", as: user, peer: "assistant" });
const ticket = (user) => ({ kind: "group", title: "Help", members: [user], metadata: { queue: "support" } });
const membersOf = async (id) => (await parley.inspectConversation(id)).members.map(({ user }) => user);

/** Creates a user with a conversation. */
async function open(describe) {
  const user = randomUUID();
  await parley.importUsers({ users: [{ user }] });
  const { id } = await parley.createConversationAs(describe(user));
  /** Returns the finished replies to a question. */
  async function ask(text, { file, ...fields } = {}) {
    const question = { from: user, text, ...fields };
    const sent = await (file ? parley.sendFile(id, file, question) : parley.postMessage(id, question));
    await until("the webhook", () => delivered.some(({ body }) => body.includes(sent.message_id)), Boolean);
    const replies = async () => (await parley.inspectMessages(id)).messages.filter((m) => m.reply_to === sent.seq);
    const ended = await until("the end of the reply", replies, (all) => all.every((m) => !m.streaming));
    assert.ok(ended.every((m) => m.markdown));
    for (const m of ended) assert.deepEqual([m.thread, m.thread_only], [fields.thread, fields.thread_only]);
    return ended.map((m) => (m.failed ? `failed: ${m.text ?? ""}` : m.text));
  }
  return { id, user, ask };
}

test("it streams Markdown from split characters and events, and gives the model the conversation", async () => {
  const { ask } = await open(direct);
  assert.deepEqual(await ask("split"), [answer]);
  assert.deepEqual(await ask("hello"), [answer]);
  assert.deepEqual(model.calls.at(-1).turns, ["user: split", `assistant: ${answer}`, "user: hello"]);
});

test("each failure of the model ends the reply as failed, and the ticket still waits", async () => {
  const { id, ask } = await open(ticket);
  const waits = async () =>
    (await parley.listAllConversations({ last_message_not_from: ["assistant"] })).conversations.some((c) => c.id === id);
  assert.deepEqual(await ask("500"), ["failed: "]);
  for (const fault of ["cut", "error", "length", "huge"]) assert.deepEqual(await ask(fault), ["failed: Half"], fault);
  await until("the ticket waits", waits, Boolean);
  const held = ask("hold");
  await until("the call", () => model.calls.at(-1).turns.at(-1).endsWith("hold"), Boolean);
  model.calls.at(-1).response.socket.end();
  assert.match((await held).join(), /^failed: (Half)?$/);
  assert.deepEqual(await ask("hello"), [answer]);
  assert.ok(!model.calls.at(-1).turns.includes("assistant: Half"));
});

test("it hands a ticket over, and then stays silent", async () => {
  const { id, ask } = await open(ticket);
  assert.match((await ask("refund")).join(), /^Sorry/);
  assert.ok((await membersOf(id)).includes(agent));
  assert.deepEqual(await ask("hello"), []);
});

test("/human in a direct conversation opens a ticket without the model", async () => {
  const [{ user, ask }, calls] = [await open(direct), model.calls.length];
  for (let i = 0; i < 2; i++) assert.match((await ask("/human")).join(), /^I am passing/);
  assert.deepEqual((await membersOf(`external:ticket-${user}`)).sort(), [user, agent].sort());
  assert.equal(model.calls.length, calls);
});

test("a ticket from a direct conversation quotes the question", async () => {
  const { user, ask } = await open(direct);
  await ask("my order 17 is lost\nhello");
  await ask("/human");
  const { messages } = await parley.inspectMessages(`external:ticket-${user}`);
  assert.equal(messages.at(-1).text, "A colleague will answer here.\n\n> my order 17 is lost\n> hello");
});

test("it answers a file's caption", async () => {
  const { ask } = await open(direct);
  const file = { name: "log.txt", type: "text/plain", content: Buffer.from("error") };
  assert.deepEqual(await ask("", { file }), []);
  assert.deepEqual(await ask("hello", { file }), [answer]);
});

test("unanswered questions are one turn, and a retried one appears once", async () => {
  const { ask } = await open(direct);
  for (const text of ["500", "500", "hello"]) await ask(text);
  assert.deepEqual(model.calls.at(-1).turns, ["user: 500\n\nhello"]);
});

for (const [behaviour, expected, requests] of [
  ["429", answer, 2],
  ["429 with a date", answer, 2],
  ["429 for an hour", "failed: ", 1],
  ["503", answer, 2],
  ["reset", answer, 2],
  ["500", "failed: ", 3],
  ["401", "failed: ", 1],
  ["list", "One two", 1],
  ["refusal", "I cannot.", 1],
  ["refusal in a list", "I cannot.", 1],
]) {
  test(`the model responds with: ${behaviour}`, async () => {
    const first = model.calls.length;
    assert.deepEqual(await (await open(direct)).ask(behaviour), [expected]);
    const calls = model.calls.slice(first);
    assert.equal(calls.length, requests);
    if (behaviour === "429") assert.ok(calls[1].at - calls[0].at > 990, "it waits for Retry-After");
  });
}

test("the model's window starts with the user's turn, after a greeting and at the 16th question", async () => {
  const { id, user, ask } = await open(direct);
  await parley.postMessage(id, { from: "assistant", text: "Welcome" });
  assert.deepEqual(await ask("hello"), [answer]);
  const turn = (_, i) => ({ from: i % 2 ? "assistant" : user, text: `turn ${i}`, at: new Date().toISOString() });
  await parley.importMessages(id, { messages: Array.from({ length: 28 }, turn) });
  assert.deepEqual(await ask("hello"), [answer]);
  assert.equal(model.calls.at(-1).turns.length, 29);
});

test("it answers in the question's thread, which stays out of the timeline's history", async () => {
  const { id, ask } = await open(ticket);
  await ask("list");
  const { seq: thread } = (await parley.inspectMessages(id)).messages.at(-1);
  await ask("refusal");
  assert.deepEqual(await ask("hello", { thread, thread_only: true }), [answer]);
  assert.deepEqual(await ask("list", { thread }), ["One two"]);
  const start = ["user: list", "assistant: One two"];
  assert.deepEqual(model.calls.at(-1).turns, [...start, "user: hello", `assistant: ${answer}`, "user: list"]);
  await ask("hello");
  assert.deepEqual(model.calls.at(-1).turns, [...start, "user: refusal", "assistant: I cannot.", "user: hello"]);
});

test("it is a service account, and also reads what it does not answer", async () => {
  const [handedOver, chat] = [await open(ticket), await open(direct)];
  await handedOver.ask("/human");
  await handedOver.ask("hello");
  await chat.ask("", { file: { name: "log.txt", type: "text/plain", content: Buffer.from("error") } });
  for (const { id } of [handedOver, chat]) {
    const { service, read } = (await parley.inspectConversation(id)).members.find(({ user }) => user === "assistant");
    assert.deepEqual([service, read], [true, (await parley.inspectMessages(id)).messages.at(-1).seq]);
  }
});

test("a blank answer has failed", async () => {
  assert.deepEqual(await (await open(direct)).ask("blank"), ["failed: "]);
});

// The assistant learns of a stop only from an append, so this also shows that it keeps the reply open.
test("a reader stops a reply while the model is silent, which ends the model's request", async () => {
  for (const [text, expected] of Object.entries({ silent: "Stopped.", comments: "Stopped.", hold: "Half" })) {
    const { id, user } = await open(direct);
    const { seq } = await parley.postMessage(id, { from: user, text });
    await until("the call", () => model.calls.at(-1)?.turns.at(-1) === `user: ${text}`, Boolean);
    await stopReply(server, user, id, seq + 1);
    const last = async () => (await parley.inspectMessages(id)).messages.at(-1);
    const reply = await until("the stopped reply", last, (m) => !m.streaming && !m.failed);
    assert.ok([expected, "Stopped."].includes(reply.text), reply.text); // the stop can overtake the first word
    await until("the end of the model's request", () => model.calls.at(-1).response.closed, Boolean);
  }
});

test("an error of the SDK names its code once", async () => {
  const { id, user } = await open(direct);
  await assert.rejects(parley.streamReply(id, ["x".repeat(100_000)], { from: user }), { message: /^too_large: (?!too_large)/ });
});

test("it stays out of other conversations", async () => {
  for (const describe of [(user) => ({ ...direct(user), peer: agent }), (user) => ({ ...ticket(user), metadata: {} })]) {
    assert.deepEqual(await (await open(describe)).ask("hello"), []);
  }
});

test("a repeated webhook costs no second call, also after a restart, and an unsigned one is refused", async () => {
  const [{ ask }, calls, first] = [await open(direct), model.calls.length, delivered.length];
  assert.deepEqual(await ask("hello"), [answer]);
  await stopAssistant();
  await startAssistant();
  for (const webhook of delivered.slice(first)) assert.equal(await deliver(webhook), 204);
  assert.equal(await deliver({ body: delivered.at(-1).body }), 401);
  assert.deepEqual(await ask("hello"), [answer]);
  assert.equal(model.calls.length, calls + 2);
});
