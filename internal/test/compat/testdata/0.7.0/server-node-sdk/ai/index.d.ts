import type { Parley } from "../client.js";
import { type Turn } from "./history.js";
export interface RespondOptions {
    from: string;
    generate(request: {
        messages: Turn[];
        user: string;
        signal: AbortSignal;
    }): AsyncIterable<{
        type: string;
    }> | PromiseLike<AsyncIterable<{
        type: string;
    }>>;
}
export declare function respond(parley: Parley, conversation: string, options: RespondOptions): Promise<{
    done: Promise<void>;
}>;
