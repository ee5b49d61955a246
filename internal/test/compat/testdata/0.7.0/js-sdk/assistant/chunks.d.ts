import { type Part } from "./turns.js";
export type Chunk = {
    type: "start";
    messageId: string;
} | {
    type: "reset-step";
} | {
    type: "finish";
} | {
    type: "error";
    errorText: string;
} | {
    type: "text-start" | "text-end";
    id: string;
} | {
    type: "text-delta";
    id: string;
    delta: string;
} | {
    type: "source-url";
    sourceId: string;
    url: string;
    title?: string;
} | {
    type: "tool-input-available";
    toolCallId: string;
    toolName: string;
    input: unknown;
    providerExecuted: true;
} | {
    type: "tool-approval-request";
    toolCallId: string;
    approvalId: string;
} | {
    type: "tool-approval-response";
    approvalId: string;
    approved: boolean;
} | {
    type: "tool-output-available";
    toolCallId: string;
    output: unknown;
} | {
    type: "tool-output-error";
    toolCallId: string;
    errorText: string;
} | {
    type: "tool-output-denied";
    toolCallId: string;
};
export declare function chunksOf(before: readonly Part[] | undefined, parts: readonly Part[]): Generator<Chunk>;
