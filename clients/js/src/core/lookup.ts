import { ParleyError } from "../errors.js";
import { fromHex } from "../wire/bytes.js";
import type { Asker } from "./ask.js";
import type { Conv } from "./conversation.js";
import type { Core } from "./core.js";

export type Lookup = ReturnType<typeof createLookup>;

/** Finds the conversation that a call names. */
export function createLookup(
  core: Pick<Core, "cache" | "committed" | "connection" | "conversations" | "inbox" | "session" | "usable">,
  asker: Asker,
) {
  /** Returns a conversation that the device has, and marks it as recently used. */
  function get(id: string): Conv {
    core.usable();
    const v = core.conversations.get(id);
    if (!v) throw new ParleyError("unknown", `unknown conversation ${id}`);
    core.cache.touch(v);
    return v;
  }

  /** Asks the server for a conversation that no sync has brought yet. If that fails, the conversation stays unknown. */
  async function load(id: string): Promise<void> {
    if (!core.session && core.connection.status === "offline") return;
    try {
      const { state } = await asker.ask({ state: { conversation: fromHex(id) } }, true);
      if (state && core.session) core.inbox.state(core.session, state);
      await core.committed();
    } catch (e) {
      if (!["not_member", "network"].includes((e as ParleyError).code)) throw e;
    }
  }

  return { get, load };
}
