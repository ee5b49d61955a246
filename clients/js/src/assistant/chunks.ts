// Turns successive states of an answer into the AI SDK's UI message chunks.
import { isTool, type Part, type ToolPart } from "./turns.js";

/** The members of `UIMessageChunk` that are sent. */
export type Chunk =
  | { type: "start"; messageId: string }
  | { type: "reset-step" }
  | { type: "finish" }
  | { type: "error"; errorText: string }
  | { type: "text-start" | "text-end"; id: string }
  | { type: "text-delta"; id: string; delta: string }
  | { type: "source-url"; sourceId: string; url: string; title?: string }
  | { type: "tool-input-available"; toolCallId: string; toolName: string; input: unknown; providerExecuted: true }
  | { type: "tool-approval-request"; toolCallId: string; approvalId: string }
  | { type: "tool-approval-response"; approvalId: string; approved: boolean }
  | { type: "tool-output-available"; toolCallId: string; output: unknown }
  | { type: "tool-output-error"; toolCallId: string; errorText: string }
  | { type: "tool-output-denied"; toolCallId: string };

function* toolChunks({ type, toolCallId, state, input, approval, output, errorText }: ToolPart): Generator<Chunk> {
  yield { type: "tool-input-available", toolCallId, toolName: type.slice("tool-".length), input, providerExecuted: true };
  if (approval) yield { type: "tool-approval-request", toolCallId, approvalId: approval.id };
  if (approval?.approved !== undefined) yield { type: "tool-approval-response", approvalId: approval.id, approved: approval.approved };
  if (state === "output-available") yield { type: "tool-output-available", toolCallId, output };
  if (state === "output-denied") yield { type: "tool-output-denied", toolCallId };
  if (errorText !== undefined) yield { type: "tool-output-error", toolCallId, errorText };
}

const same = (a: unknown, b: unknown) => JSON.stringify(a) === JSON.stringify(b);

/**
 * Yields what changes the parts `before` into `parts`. Text that grows is a delta. Any other change, such as a call that arrives
 * after later text, replaces all parts: the whole answer is one step.
 */
export function* chunksOf(before: readonly Part[] | undefined, parts: readonly Part[]): Generator<Chunk> {
  if (same(before, parts)) return;
  const [was, last] = [before?.at(-1), parts.at(-1)];
  const sameStart = same(before?.slice(0, -1), parts.slice(0, -1));
  if (sameStart && was?.type === "text" && last?.type === "text" && was.state === "streaming" && last.text.startsWith(was.text)) {
    const id = String(parts.length - 1);
    yield { type: "text-delta", id, delta: last.text.slice(was.text.length) };
    if (last.state === "done") yield { type: "text-end", id };
    return;
  }
  yield { type: "reset-step" };
  for (const [index, part] of parts.entries()) {
    if (isTool(part)) {
      yield* toolChunks(part);
    } else if (part.type === "source-url") {
      yield part;
    } else {
      const id = String(index);
      yield { type: "text-start", id };
      yield { type: "text-delta", id, delta: part.text };
      if (part.state === "done") yield { type: "text-end", id };
    }
  }
}
