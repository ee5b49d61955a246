import type { SqlDatabase, SqliteOptions, SqlStatement } from "./driver.js";
export interface Schema {
    readonly name: string;
    readonly applicationId: number;
    readonly version: number;
    readonly tables: readonly string[];
}
export declare class Database {
    #private;
    readonly path: string;
    constructor(options: SqliteOptions, schema: Schema);
    exclusive<T>(task: () => Promise<T>): Promise<T>;
    get sql(): SqlDatabase;
    open<T>(then: (restored: boolean) => Promise<T>): Promise<T>;
    renew(statements: readonly SqlStatement[]): Promise<void>;
    write(statements: readonly SqlStatement[]): Promise<void>;
    isDamaged(read: () => Promise<unknown>): Promise<boolean>;
    close(): Promise<void>;
    erase(): Promise<void>;
}
