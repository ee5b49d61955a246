import type { Calls } from "./call-api.js";
import type { Client } from "./index.js";
export type * from "./call-api.js";
export declare function callsOf(client: Client): Calls;
