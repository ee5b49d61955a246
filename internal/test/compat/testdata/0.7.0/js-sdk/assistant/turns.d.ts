import type { Message, TimelineRow } from "../index.js";
export interface ToolPart {
    type: `tool-${string}`;
    toolCallId: string;
    state: "input-available" | "approval-requested" | "approval-responded" | "output-available" | "output-error" | "output-denied";
    input: unknown;
    providerExecuted: true;
    approval?: {
        id: string;
        approved?: boolean;
    };
    output?: unknown;
    errorText?: string;
}
export type Part = {
    type: "text";
    text: string;
    state: "streaming" | "done";
} | {
    type: "source-url";
    sourceId: string;
    url: string;
    title?: string;
} | ToolPart;
export interface Turn {
    id: string;
    role: "user" | "assistant";
    metadata: {
        from: string;
        failed?: true;
    };
    parts: Part[];
}
export interface Call {
    seq: number;
    reply: number;
    at: number;
    user: string | undefined;
    part: ToolPart;
}
export declare const isTool: (part: {
    type: string;
}) => part is ToolPart;
export declare class Turns {
    #private;
    readonly replies: readonly Message[];
    readonly calls: readonly Call[];
    constructor(rows: readonly TimelineRow[], assistant: string, user: string);
    repliesTo(question: number): Message[];
    answer(question: number): Turn;
    isActive(question: number): boolean;
    all(refused: string | undefined): Turn[];
}
