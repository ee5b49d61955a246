import type { ClientApi, ConversationId } from "./api.js";
import { ParleyError } from "./errors.js";
import { plainId } from "./ids.js";

const externalIdOf = (reference: string): string | undefined => /^external:(.+)/s.exec(reference)?.[1];

type Finder = Pick<ClientApi, "conversations" | "findConversation">;

/** References turns an app's name for a conversation into its ID: hexadecimal digits, a UUID, or `external:` and an external ID. */
export class References {
  readonly #client: Finder;
  /** The requests in flight, by external ID. */
  readonly #lookups = new Map<string, Promise<ConversationId>>();

  constructor(client: Finder) {
    this.#client = client;
  }

  /** Resolves a reference on the device. The result for an invalid or unknown one matches no conversation. */
  local(reference: string): ConversationId {
    const externalId = externalIdOf(reference);
    if (!externalId) return plainId(reference);
    const all = this.#client.conversations().filter((c) => c.externalId === externalId);
    return (all.find((c) => !c.left) ?? all[0])?.id ?? "";
  }

  /** Is `local`, but throws unless the result is an ID. */
  checked(reference: string): ConversationId {
    const id = this.local(reference);
    if (/^[0-9a-f]{32}$/.test(id)) return id;
    throw new ParleyError("unknown", `unknown conversation ${reference}`);
  }

  /** Calls `run` with the ID: at once, unless the server must be asked for it. Calls with the same reference keep their order. */
  use<T>(reference: string, run: (id: ConversationId) => Promise<T>): Promise<T> {
    const externalId = externalIdOf(reference);
    if (!externalId) return run(this.checked(reference));
    let lookup = this.#lookups.get(externalId);
    if (!lookup) {
      const id = this.local(reference);
      if (id) return run(id);
      lookup = this.#client.findConversation(externalId).then(() => this.checked(reference));
      this.#lookups.set(externalId, lookup);
      const forget = () => this.#lookups.delete(externalId);
      lookup.then(forget, forget);
    }
    return lookup.then(run);
  }

  async resolve(reference: string): Promise<ConversationId> {
    return this.use(reference, (id) => Promise.resolve(id));
  }
}
