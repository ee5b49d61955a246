// The AI SDK's mock model, so that refunds.js needs no provider. It calls the tool when it is asked to refund an order.
import { simulateReadableStream } from "ai";
import { MockLanguageModelV4 } from "ai/test";

const usage = { inputTokens: {}, outputTokens: {} };
const finish = (unified) => ({ type: "finish", finishReason: { unified }, usage });
const say = (text) => [
  { type: "text-start", id: "text" },
  ...text.split(/(?= )/).map((delta) => ({ type: "text-delta", id: "text", delta })),
  { type: "text-end", id: "text" },
];

function chunksFor({ role, content }) {
  if (role === "tool")
    return [...say(content[0].output.type === "json" ? "The refund is on its way." : "I have not refunded it."), finish("stop")];
  const order = /refund\D*(\d+)/i.exec(content[0].text)?.[1];
  if (!order) return [...say("I am a mock model, and know only one thing. Write a sentence such as: refund order 17."), finish("stop")];
  const call = { type: "tool-call", toolCallId: "call", toolName: "refund", input: JSON.stringify({ order: Number(order) }) };
  return [...say(`I can refund order ${order}.`), call, finish("tool-calls")];
}

export const model = new MockLanguageModelV4({
  doStream: async ({ prompt }) => ({ stream: simulateReadableStream({ chunks: chunksFor(prompt.at(-1)), chunkDelayInMs: 50 }) }),
});
