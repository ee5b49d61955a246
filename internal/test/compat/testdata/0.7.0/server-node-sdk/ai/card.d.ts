import type { Operations } from "../operations.gen.js";
export type ToolState = "waiting" | "running" | "done" | "failed" | "denied" | "superseded" | "expired" | "unknown";
export type ToolCard = {
    type: "parley.tool";
    id: string;
    tool: string;
    state: ToolState;
    question: number;
    reply: number;
    at: number;
    step: number;
    input?: string;
    output?: string;
    error?: string;
    raw?: string;
};
export interface Call {
    seq: number;
    card: ToolCard;
}
export declare const show: (value: unknown) => string;
export declare const fitsInput: ({ input, raw }: Pick<ToolCard, "input" | "raw">) => boolean;
export declare const toolName: (name: string) => string;
export declare function textOf({ tool, state, input }: ToolCard): string;
export declare function digestOf({ id, tool, question, input }: ToolCard): Promise<string>;
export declare function changed(card: ToolCard, change: Partial<ToolCard>): ToolCard;
export declare function update(api: Operations, conversation: string, call: Call, change: Partial<ToolCard>): Promise<void>;
