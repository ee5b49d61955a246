import { StoreError } from "./errors.js";
import type { Changes, MessageRecord, Saved, SideRecords, Store } from "./store.js";
export declare class IndexedDBStore implements Store {
    #private;
    readonly keysName: string;
    constructor(name: string);
    load(): Promise<Saved>;
    read(): Promise<Saved>;
    apply(c: Changes): Promise<MessageRecord[]>;
    readonly sideRecords: SideRecords;
    messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
export declare function deleted(name: string): Promise<void>;
export declare const openWait = 10000;
export declare function opened(name: string, version: number, upgrade: (db: IDBDatabase) => void): Promise<IDBDatabase>;
export declare class NoDatabase extends StoreError {
}
export declare function committed(tx: IDBTransaction): Promise<void>;
