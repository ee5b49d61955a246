import { SqliteStore, type SqlDriver, type SqliteOptions } from "./sqlite.js";
export type SqliteClass = new (path: string) => {
    prepare(sql: string): unknown;
    exec(sql: string): unknown;
    close(): unknown;
};
export interface NodeStoreOptions extends Pick<SqliteOptions, "markerDirectory"> {
    readonly database?: SqliteClass | undefined;
    readonly installation?: string | undefined;
}
export declare function nodeStore(directory: string, options?: NodeStoreOptions): SqliteStore;
export declare function nodeSqlite(database?: SqliteClass): SqlDriver;
