import type { ParleyError } from "./errors.js";
export interface Owner {
    readonly user: string;
    readonly tenant: number;
}
export type FoundOwner = Owner | ParleyError | Promise<Owner | ParleyError>;
export declare function ownerOf(token: string, claim?: string): Owner;
export declare function claimsOf(token: string): Record<string, unknown>;
export declare function storeName(host: string, { user, tenant }: Owner): string;
