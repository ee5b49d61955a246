import type { Failure, FailureCode } from "./api.js";
import type { FailureReason } from "./encryption-api.js";
export declare class ParleyError extends Error implements Failure {
    readonly code: FailureCode;
    readonly name: string;
    readonly retryAfter: number;
    readonly reason?: FailureReason;
    readonly group?: number;
    constructor(code: FailureCode, message: string, options?: {
        cause?: unknown;
        retryAfter?: number;
        reason?: FailureReason | undefined;
        group?: number | undefined;
    });
    toFailure(): Failure;
}
export declare class StoreError extends ParleyError {
    readonly code: "store_full" | "store_broken" | "other_user" | "erased" | "replaced";
    readonly lost: boolean;
    readonly name = "StoreError";
    constructor(code: "store_full" | "store_broken" | "other_user" | "erased" | "replaced", message: string, cause?: unknown, lost?: boolean);
}
export declare const reasonOf: (e: unknown) => string;
export declare const tokenError: (cause: unknown) => ParleyError;
export declare const closedError: () => ParleyError;
export declare const noEncryption: () => ParleyError;
export declare const erasedError: () => StoreError;
export declare const invalidResponse: () => ParleyError;
