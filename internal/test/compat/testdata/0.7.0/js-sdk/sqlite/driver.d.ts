export type SqlValue = null | number | string | Uint8Array;
export interface SqlStatement {
    readonly sql: string;
    readonly params: readonly SqlValue[];
}
export interface SqlDatabase {
    run(statements: readonly SqlStatement[]): Promise<void>;
    query(sql: string, params: readonly SqlValue[]): Promise<SqlValue[][]>;
    close(): Promise<void>;
}
export interface SqlDriver {
    openDatabase(path: string): Promise<SqlDatabase>;
    deleteDatabase(path: string): Promise<void>;
}
export interface SqliteOptions {
    readonly driver: SqlDriver;
    readonly directory: string;
    readonly markerDirectory?: string | undefined;
    readonly installation?: string | undefined;
}
