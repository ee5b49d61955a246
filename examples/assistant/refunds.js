// An assistant on the AI SDK with one tool that needs approval, and the server of a page that uses useChat.
import { createServer } from "node:http";
import { buffer } from "node:stream/consumers";
import { verifyWebhook } from "@parleychat/server";
import { respond } from "@parleychat/server/ai";
import { convertToModelMessages, isStepCount, streamText, tool, toUIMessageStream } from "ai";
import { build } from "esbuild";
import { z } from "zod";
import { model } from "./mock-model.js"; // or any model of the AI SDK
import { connect } from "./parley.js";

for (const name of ["PARLEY_KEY", "WEBHOOK_SECRET"]) {
  if (!process.env[name]) throw new Error(`set the environment variable ${name}`);
}
const { PARLEY_URL = "http://127.0.0.1:8080", PARLEY_KEY, WEBHOOK_SECRET, PORT = 3000 } = process.env;
const parley = connect(PARLEY_URL, PARLEY_KEY, process.env.PARLEY_TENANT);
const me = "assistant";
const bodyMax = 16 << 20;

async function generate({ messages, user, signal }) {
  const refund = tool({
    description: "Refunds one of the user's orders",
    inputSchema: z.object({ order: z.number().int() }),
    // Check here that the order is the user's, and pass toolCallId to your payment provider as the idempotency key.
    async execute({ order }, { toolCallId }) {
      console.log(`refunding order ${order} of ${user} with the key ${toolCallId}`);
      return { refunded: order };
    },
  });
  const { stream } = streamText({
    model,
    messages: await convertToModelMessages(messages),
    tools: { refund },
    toolApproval: { refund: "user-approval" },
    stopWhen: isStepCount(5),
    abortSignal: signal,
  });
  return toUIMessageStream({ stream, sendSources: true, redactToolErrors: true });
}

async function answer(id) {
  const { kind, encrypted, members } = await parley.inspectConversation(id);
  if (kind !== "direct" || encrypted || !members.some(({ user }) => user === me)) return;
  // The webhook waits only for the start of the reply.
  const { done } = await respond(parley, id, { from: me, generate });
  done.catch((error) => console.error(`a reply in conversation ${id} has failed: ${error.message}`));
}

async function webhook(request) {
  const events = await verifyWebhook(WEBHOOK_SECRET, await buffer(request), request.headers);
  const relevant = events.filter(({ type }) => ["parley.message.created.v1", "parley.message.deleted.v1"].includes(type));
  for (const id of new Set(relevant.map(({ subject }) => subject))) {
    await answer(id).catch((error) => {
      if (error.temporary) throw error; // Parley then repeats the request
      console.error(`skipping conversation ${id}: ${error.message}`);
    });
  }
}

/** Signs in whoever the address names. Replace this with a lookup of your session. */
async function session(user) {
  await parley.importUsers({ users: [{ user }] });
  const { id } = await parley.createConversationAs({ kind: "direct", as: user, peer: me });
  const { token } = await parley.createToken({ user, ttl: 3600 });
  return JSON.stringify({ url: `${PARLEY_URL.replace(/^http/, "ws")}/ws`, token, conversation: id });
}

let bundle;
const html = `<!doctype html><html lang="en"><meta charset="utf-8"><meta name="viewport" content="width=device-width"><title>Refunds</title>
<style>body { max-width: 40em; margin: 2em auto; font-family: system-ui }
p, pre { white-space: break-spaces; overflow-wrap: anywhere }</style>
<main></main><script type="module" src="/page.js"></script></html>`;

/** Returns the type and the body of a page. */
async function page({ pathname, searchParams }) {
  if (pathname === "/session") return ["application/json", await session(searchParams.get("user") ?? "ann")];
  if (pathname !== "/page.js") return ["text/html", html];
  bundle ??= build({ entryPoints: [`${import.meta.dirname}/page.jsx`], bundle: true, format: "esm", jsx: "automatic", write: false });
  return ["text/javascript", (await bundle).outputFiles[0].text];
}

await parley.importUsers({ users: [{ user: me, name: "Assistant", service: true }] });
createServer(async (request, response) => {
  try {
    if (request.method === "GET") {
      const [type, body] = await page(new URL(request.url, "http://app"));
      return response.writeHead(200, { "Content-Type": `${type}; charset=utf-8` }).end(body);
    }
    if (!(Number(request.headers["content-length"]) <= bodyMax)) return response.writeHead(413).end();
    await webhook(request);
    response.writeHead(204).end();
  } catch (error) {
    console.error(error);
    response.writeHead(error.code === "bad_signature" ? 401 : 503).end();
  }
}).listen(PORT, "127.0.0.1", () => console.log(`open http://127.0.0.1:${PORT}/?user=ann`));
