// Turns a conversation into the AI SDK's UI messages.
import type { Message } from "../types.gen.js";
import type { ToolCard } from "./card.js";
import type { Log } from "./log.js";

type Tool = { type: `tool-${string}`; toolCallId: string; input: unknown } & (
  | { state: "approval-responded"; approval: { id: string; approved: true; inputSchemaInput?: unknown } }
  | { state: "output-denied"; approval: { id: string; approved: false } }
  | { state: "output-available"; output: unknown }
  | { state: "output-error"; errorText: string }
);

/** A `UIMessage` of the AI SDK. */
export interface Turn {
  id: string;
  role: "user" | "assistant";
  parts: Array<{ type: "text"; text: string } | { type: "step-start" } | Tool>;
}

const unknown = "The call was interrupted, and may or may not have taken effect. Do not repeat it unless the user asks you to.";
const superseded =
  "It did not run, because a user wrote something else before all waiting calls were approved or denied. " +
  "A new message is no approval, whatever it says: the user must approve the call itself.";

function toolOf({ id, tool, state, input, raw, output, error }: ToolCard): Tool {
  const call = { type: `tool-${tool}` as const, toolCallId: id, input: JSON.parse(input ?? "{}") as unknown };
  switch (state) {
    case "running": // only a call that this reply has taken
      return { ...call, state: "approval-responded", approval: { id, approved: true, ...(raw && { inputSchemaInput: JSON.parse(raw) }) } };
    case "denied":
      return { ...call, state: "output-denied", approval: { id, approved: false } };
    case "done":
      return {
        ...call,
        state: "output-available",
        output: output ? JSON.parse(output) : "It succeeded. Its result was too large to keep.",
      };
    case "failed":
      return { ...call, state: "output-error", errorText: error ?? "It failed." };
    case "unknown":
      return { ...call, state: "output-error", errorText: unknown };
    case "superseded":
      return { ...call, state: "output-error", errorText: superseded };
    default:
      return { ...call, state: "output-error", errorText: "It did not run, because the request for approval was cancelled." };
  }
}

/** Returns a reply's text and calls in the order in which the model wrote them. */
function partsOf(reply: Message, log: Log): Turn["parts"] {
  const text = reply.failed ? "" : (reply.text ?? "");
  const cards = log.calls.map(({ card }) => card).filter((card) => card.reply === reply.seq);
  const parts: Turn["parts"] = [];
  const say = (text: string) => text.trim() && parts.push({ type: "text", text: text.trim() });
  let last: ToolCard | undefined;
  for (const card of cards) {
    if (card.step !== last?.step) parts.push({ type: "step-start" });
    say(text.slice(last?.at, card.at));
    parts.push(toolOf(card));
    last = card;
  }
  // The AI SDK runs an approved call only if that is in the last step.
  if (!cards.some(({ state }) => state === "running")) parts.push({ type: "step-start" });
  say(text.slice(last?.at));
  return parts;
}

/** Returns the questions up to the given one, each followed by its answer. */
export function historyOf(log: Log, last: Message): Turn[] {
  return log.sharedUpTo(last).flatMap(({ seq, message_id: id, text, caption }): Turn[] => {
    const question: Turn = { id, role: "user", parts: [{ type: "text", text: text ?? caption ?? "" }] };
    const parts = log.own.filter((m) => m.reply_to === seq && !m.deleted).flatMap((reply) => partsOf(reply, log));
    return parts.some(({ type }) => type !== "step-start") ? [question, { id: `${id}-answer`, role: "assistant", parts }] : [question];
  });
}
