export interface EncryptionStore {
    open(): Promise<void>;
    read(from: string, to: string, max: number): Promise<[
        key: string,
        value: Uint8Array
    ][]>;
    write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
export declare class SortedMap<V> {
    #private;
    readonly values: Map<string, V>;
    set(key: string, value: V | undefined): void;
    range(from: string, to: string, max: number): [
        string,
        V
    ][];
}
export declare class MemoryEncryptionStore implements EncryptionStore {
    #private;
    open(): Promise<void>;
    read(from: string, to: string, max: number): Promise<[
        string,
        Uint8Array
    ][]>;
    write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
