// A stand-in for an OpenAI-compatible API. The last line of the last message chooses how it behaves.
import { once } from "node:events";
import { createServer } from "node:http";
import { json } from "node:stream/consumers";
import { setTimeout } from "node:timers/promises";

export const answer = "# Grüße 👍\n\n- 你好";

const event = (data) => `data: ${JSON.stringify(data)}\r\n\r\n`;
const part = (content, reason = null) => event({ choices: [{ delta: { content }, finish_reason: reason }] });
const whole = (text) => `: comment\n\n${event({ choices: [] })}${part(null)}${part(text)}${part(undefined, "stop")}data: [DONE]\n\n`;

/** Returns a behaviour that fails at its first request, and then answers. */
function failOnce(fail) {
  let requests = 0;
  return (response) => (requests++ === 0 ? fail(response) : response.end(whole(answer)));
}

const refuse = (status, retryAfter) => (response) => response.writeHead(status, retryAfter ? { "Retry-After": retryAfter } : {}).end("no");
const block = (type, value) => ({ type, [type]: value });

const behaviours = {
  401: refuse(401),
  429: failOnce(refuse(429, "1")),
  "429 with a date": failOnce(refuse(429, new Date(0).toUTCString())),
  "429 for an hour": refuse(429, "3600"),
  500: refuse(500, "0"),
  503: failOnce(refuse(503)),
  reset: failOnce((response) => response.destroy()),
  list: (response) => response.end(whole([block("thinking", [block("text", "Hm")]), block("text", "One "), block("text", "two")])),
  refusal: (response) => response.end(event({ choices: [{ delta: { content: null, refusal: "I cannot." } }] }) + whole(null)),
  "refusal in a list": (response) => response.end(whole([block("refusal", "I cannot.")])),
  cut: (response) => response.end(`${part("Half")}data: {"cho`),
  error: (response) => response.end(part("Half") + event({ error: { message: "overloaded" } })),
  length: (response) => response.end(part("Half", "length")),
  huge: (response) => response.end(part("Half") + whole("x".repeat(100_000))),
  hold: (response) => response.write(part("Half")),
  blank: (response) => response.end(whole("\n\n")),
  silent() {},
  comments(response) {
    const timer = setInterval(() => response.write(": processing\n\n"), 100);
    response.on("close", () => clearInterval(timer));
  },
  refund: (response) => response.end(whole("Sorry. I am passing this on to a colleague.")),
  hello: (response) => response.end(whole(answer)),
  async split(response) {
    for (const byte of Buffer.from(whole(answer))) {
      response.write(Buffer.of(byte));
      await setTimeout(1); // so that the reader gets it alone
    }
    response.end();
  },
};

export async function startModel() {
  const calls = [];
  const server = createServer(async (request, response) => {
    const body = await json(request);
    if (request.url !== "/v1/chat/completions" || request.headers.authorization !== "Bearer key" || !body.stream) {
      return response.writeHead(400).end();
    }
    if (body.messages.slice(1).some(({ role }, i) => role !== ["user", "assistant"][i % 2])) {
      return response.writeHead(400).end("roles must alternate, starting with the user");
    }
    calls.push({ at: performance.now(), turns: body.messages.slice(1).map(({ role, content }) => `${role}: ${content}`), response });
    response.setHeader("Content-Type", "text/event-stream");
    await behaviours[body.messages.at(-1).content.split("\n").at(-1)](response);
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  return { url: `http://127.0.0.1:${server.address().port}/v1`, calls, close: () => server.close().closeAllConnections() };
}
