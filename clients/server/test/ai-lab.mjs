// A server, the AI SDK with a scripted mock model, and conversations with an assistant.
import { execFileSync } from "node:child_process";
import { randomUUID } from "node:crypto";
import { createRequire } from "node:module";
import * as ai from "../../../examples/assistant/node_modules/ai/dist/index.js";
import { MockLanguageModelV4 } from "../../../examples/assistant/node_modules/ai/dist/test/index.js";
import { z } from "../../../examples/assistant/node_modules/zod/index.js";
import { binary, startServer } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { Client } from "../../js/dist/index.js";
import { respond } from "../node/dist/ai/index.js";
import { Parley } from "../node/dist/index.js";
import { root } from "./project.mjs";

globalThis.WebSocket ??= createRequire(`${root}clients/js/`)("ws");

export const server = await startServer(["serve", "--dev", "--disk-reserve", "1MiB"]);
process.on("exit", () => server.process.kill()); // also if the next lines throw
const scope = "users,conversations,messages,read,tokens";
export const key = String(execFileSync(binary, ["key", "create", "ai", "--scope", scope, "--data", server.data]));
export const parley = new Parley({ url: server.url, key });
await until("the key works", () => parley.listUsers().catch(() => false), Boolean);
await parley.importUsers({ users: [{ user: "assistant" }] });

const clients = [];

/** Closes the devices, and stops the server. */
export async function close() {
  await Promise.all(clients.map((client) => client.close()));
  await server.stop();
}

/** Connects a new device of a user, who watches a conversation if one is given. */
export async function device(user, id) {
  const { token } = await parley.createToken({ user });
  const client = await Client.open({ url: `${server.url.replace("http", "ws")}/ws`, token: () => token });
  clients.push(client);
  if (!id) return client;
  await until("the conversation", () => client.conversation(id), Boolean);
  client.watch([id]);
  return client;
}

/** Returns a promise that the test resolves with `open`. As a chunk or a tool's result, it pauses the model or the tool. */
export function gate() {
  let open;
  const promise = new Promise((resolve) => (open = resolve));
  return Object.assign(promise, { open });
}

export const say = (delta) => [
  { type: "text-start", id: "t" },
  { type: "text-delta", id: "t", delta },
  { type: "text-end", id: "t" },
];
/** Like some providers, the model gives all calls one ID. */
export const call = (toolName, input, toolCallId = "call_0") => ({ type: "tool-call", toolCallId, toolName, input: JSON.stringify(input) });
export const finish = (unified) => ({ type: "finish", finishReason: { unified }, usage: { inputTokens: {}, outputTokens: {} } });

async function* play(step) {
  const chunks = step.flat();
  for (const chunk of chunks) {
    if (chunk instanceof Promise) await chunk;
    else yield chunk;
  }
  if (!chunks.some(({ type }) => type === "finish")) yield finish(chunks.some(({ type }) => type === "tool-call") ? "tool-calls" : "stop");
}

/** Creates a group of a user, another member and the assistant. The model plays one list of chunks for each request. */
export async function open(...steps) {
  const [user, other] = [randomUUID(), randomUUID()];
  const { id } = await parley.createConversationAs({
    kind: "group",
    title: "Help",
    users: [{ user }, { user: other }],
    members: ["assistant"],
  });
  const model = new MockLanguageModelV4({ doStream: async () => ({ stream: ReadableStream.from(play(steps.shift() ?? say("Fine."))) }) });
  const chat = { id, user, other, model, ran: [], result: () => "ok" };
  const execute = (input, { toolCallId }) => (chat.ran.push({ input, toolCallId }), chat.result());
  const tools = {
    refund: ai.tool({ inputSchema: z.looseObject({}), execute }),
    double: ai.tool({ inputSchema: z.object({ n: z.number().transform((n) => 2 * n) }), execute }),
    lookup: ai.tool({ inputSchema: z.looseObject({}), execute }),
    banned: ai.tool({ inputSchema: z.looseObject({}), execute }),
  };
  async function generate({ messages, signal }) {
    chat.signal = signal;
    const toolApproval = { refund: "user-approval", double: "user-approval", banned: "denied" };
    const options = { model, tools, toolApproval, stopWhen: ai.isStepCount(5), abortSignal: signal, maxRetries: 0, onError() {} };
    const { stream } = ai.streamText({ ...options, messages: await ai.convertToModelMessages(messages) });
    return ai.toUIMessageStream({ stream, sendSources: true, redactToolErrors: true });
  }
  async function messages() {
    const all = [];
    for await (const page of parley.inspectMessagesPages(id)) all.push(...page.messages);
    return all;
  }
  return Object.assign(chat, {
    messages,
    start: (api = parley) => respond(api, id, { from: "assistant", generate }),
    respond: async (api) => (await chat.start(api)).done,
    post: (text, fields) => parley.postMessage(id, { from: user, text, ...fields }),
    calls: async () => (await messages()).filter((m) => m.notice && m.card),
    states: async () => (await chat.calls()).map(({ card }) => card.state),
    replies: async () => (await messages()).filter((m) => m.markdown),
    texts: async () => (await chat.replies()).map((m) => (m.failed ? `failed: ${m.text ?? ""}` : m.text)),
    /** Returns the model's last prompt, with a line for each part. */
    prompt: () =>
      model.doStreamCalls
        .at(-1)
        .prompt.flatMap(({ role, content }) => content.map((p) => `${role}: ${p.text ?? JSON.stringify(p.input ?? p.output.value)}`)),
    /** Asks a question, waits for the reply, and returns the last call's message. */
    async ask(text = "Refund it") {
      await chat.post(text);
      await chat.respond();
      return (await chat.calls()).at(-1);
    },
  });
}
