import type { Owner } from "../owner.js";
import { type Changes, type MessageRecord, type Saved, type SideRecords, type Store } from "../store.js";
import type { SqliteOptions } from "./driver.js";
import { SqliteEncryptionStore } from "./encryption-store.js";
export declare class SqliteStore implements Store {
    #private;
    readonly encryptionStore: SqliteEncryptionStore;
    readonly sideRecords: SideRecords;
    constructor(options: SqliteOptions);
    get restored(): boolean;
    load(owner?: Owner): Promise<Saved>;
    apply(changes: Changes): Promise<MessageRecord[]>;
    messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]>;
    repair(): Promise<string[]>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
