import type { EncryptionStore } from "./store.js";
export declare class IndexedDBEncryptionStore implements EncryptionStore {
    #private;
    constructor(name: string);
    open(): Promise<void>;
    read(from: string, to: string, max: number): Promise<[
        string,
        Uint8Array
    ][]>;
    write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
