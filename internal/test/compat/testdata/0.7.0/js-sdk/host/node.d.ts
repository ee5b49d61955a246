import type { WebSocketConstructor } from "../api.js";
import { type SqliteClass } from "../sqlite-node.js";
import type { Host } from "./host.js";
export interface NodeHostOptions {
    readonly webSocket?: WebSocketConstructor | undefined;
    readonly database?: SqliteClass | undefined;
    readonly wasm?: string | undefined;
}
export declare function nodeHost(options?: NodeHostOptions): Host;
