export interface Options {
    url: string;
    key: string;
    attempts?: number;
    timeout?: number;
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
    body?: object;
    file?: Blob;
}
export declare function segment(value: string | number): string;
export declare class Transport {
    #private;
    readonly url: string;
    constructor(options: Options);
    protected call<Result>(call: Call, { signal, idempotencyKey }?: KeyedOptions): Promise<Result>;
}
export {};
