// @parleychat/client/calls: the state of voice and video calls. docs/features/calls.md is its manual.
import type { Calls } from "./call-api.js";
import { ClientCalls } from "./calling/client-calls.js";
import type { Client } from "./index.js";

export type * from "./call-api.js";

const made = new WeakMap<Client, Calls>();

/** Returns a client's calls, always the same object. It follows incoming calls from the first use until the client stops. */
export function callsOf(client: Client): Calls {
  if (!made.has(client)) made.set(client, new ClientCalls(client));
  return made.get(client)!;
}
