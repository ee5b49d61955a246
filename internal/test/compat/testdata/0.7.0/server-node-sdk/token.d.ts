export interface TokenOptions {
    ttl?: number;
    kid?: string;
    claims?: Record<string, unknown>;
}
export declare function signToken(keys: string | Uint8Array, user: string | number | bigint, options?: TokenOptions): Promise<string>;
