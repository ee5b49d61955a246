// The admin API's types, as generated from docs/openapi.json. The console sees conversations only as an operator does.
import type { Copy, Message } from "../../clients/server/node/src/types.gen.ts";

export type * from "../../clients/server/node/src/types.gen.ts";
export type { Inspected as Conversation } from "../../clients/server/node/src/types.gen.ts";

/** What a message and its copy in a report have in common. */
export type Content = Pick<Message, keyof Message & keyof Copy>;

export type Scope = "read" | "messages" | "conversations" | "users" | "audit";

export type Counter = "writes" | "requests" | "overloaded";
