import type { EncryptionStore } from "../encryption/store.js";
import { type Schema } from "./database.js";
import type { SqliteOptions, SqlStatement } from "./driver.js";
export declare const keysSchema: Schema;
export declare const removeRecords: (prefix: string) => SqlStatement;
export declare class SqliteEncryptionStore implements EncryptionStore {
    #private;
    constructor(options: SqliteOptions);
    open(): Promise<void>;
    read(from: string, to: string, max: number): Promise<[
        key: string,
        value: Uint8Array
    ][]>;
    write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
