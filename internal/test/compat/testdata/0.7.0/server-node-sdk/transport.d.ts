import { type QueryParameters } from "./query.js";
export interface Options {
    url: string;
    key: string;
    attempts?: number;
    timeout?: number;
    deadline?: number;
    fetch?: typeof fetch;
}
export interface CallOptions {
    signal?: AbortSignal;
}
export interface KeyedOptions extends CallOptions {
    idempotencyKey?: string;
}
interface Call {
    id: string;
    method: string;
    path: string;
    repeat: "never" | "safe" | "keyed";
    query?: object;
    parameters?: QueryParameters;
    body?: object;
    file?: Blob;
}
export declare function segment(value: string | number, name?: string): string;
export declare class Transport {
    #private;
    readonly url: string;
    constructor(options: Options);
    protected withTenant<Client extends Transport>(type: new (options: Options) => Client, tenant: number): Client;
    protected call<Result>(call: Call, options?: KeyedOptions): Promise<Result>;
}
export {};
