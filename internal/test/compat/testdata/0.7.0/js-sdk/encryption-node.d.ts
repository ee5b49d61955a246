import { type EncryptionStore } from "./encryption/store.js";
export declare class FileEncryptionStore implements EncryptionStore {
    #private;
    constructor(directory: string);
    open(): Promise<void>;
    read(from: string, to: string, max: number): Promise<[
        string,
        Uint8Array
    ][]>;
    write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
