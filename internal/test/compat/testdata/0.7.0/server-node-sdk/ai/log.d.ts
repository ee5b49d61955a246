import type { Message } from "../types.gen.js";
import type { Call } from "./card.js";
export interface Run {
    key: string;
    claim: string;
    resumes?: number;
}
export interface StoredCall extends Call {
    message: Message;
}
export declare const runOf: (m: Message) => Run | undefined;
export declare class Log {
    #private;
    readonly runs: Message[];
    readonly calls: StoredCall[];
    readonly questions: Message[];
    readonly own: Message[];
    constructor(messages: Message[], assistant: string);
    decision({ seq }: Call, question: Message): boolean | undefined;
    questionOf({ card }: Call): Message | undefined;
    unanswered(): Message[];
    sharedUpTo(last: Message): Message[];
}
