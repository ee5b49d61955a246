import type { Message } from "../types.gen.js";
import type { Log } from "./log.js";
type Tool = {
    type: `tool-${string}`;
    toolCallId: string;
    input: unknown;
} & ({
    state: "approval-responded";
    approval: {
        id: string;
        approved: true;
        inputSchemaInput?: unknown;
    };
} | {
    state: "output-denied";
    approval: {
        id: string;
        approved: false;
    };
} | {
    state: "output-available";
    output: unknown;
} | {
    state: "output-error";
    errorText: string;
});
export interface Turn {
    id: string;
    role: "user" | "assistant";
    parts: Array<{
        type: "text";
        text: string;
    } | {
        type: "step-start";
    } | Tool>;
}
export declare function historyOf(log: Log, last: Message): Turn[];
export {};
