import type { Changes, MessageRecord, Saved, Store } from "./store.js";
export declare class MemoryStore implements Store {
    #private;
    load(): Promise<Saved>;
    apply(c: Changes): Promise<MessageRecord[]>;
    messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
