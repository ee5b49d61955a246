import type { Outcome, Problem } from "./types.gen.js";
export declare class ParleyError extends Error {
    readonly code: string;
    readonly name = "ParleyError";
    status: number;
    retryAfter: number;
    problem?: Problem;
    outcomes?: Outcome[];
    idempotencyKey?: string;
    constructor(code: string, detail: string, cause?: unknown);
    get temporary(): boolean;
}
export declare function errorOf(problem: Problem): ParleyError;
