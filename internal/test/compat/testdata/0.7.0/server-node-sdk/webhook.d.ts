import type { CloudEvent } from "./types.gen.js";
export type RequestHeaders = {
    get(name: string): string | null;
} | Record<string, string | string[] | undefined>;
export declare function verifyWebhook(secrets: string | readonly string[], body: string | Uint8Array | ArrayBuffer, headers: RequestHeaders): Promise<CloudEvent[]>;
