import { StoreError } from "./errors.js";
import { IndexedDBStore, NoDatabase } from "./indexeddb-store.js";
import { MemoryStore } from "./memory-store.js";
import type { Changes, MessageRecord, Saved, SideRecords, Store } from "./store.js";

/**
 * A browser's default store: IndexedDB, or memory once that has failed. It never writes to the database again, which stays as a
 * crash would have left it. `Outbox.leaveStore` keeps its drafts and numbers valid for the next page.
 */
export class FallbackStore implements Store {
  /** Absent if the device's ID is unknown. A new device gets its keys in memory, because it would delete those of the stored one. */
  declare keysName?: string;
  /** Why the database could not be taken over. The first write reports it. */
  unusable: StoreError | undefined;
  /** The database has failed only for lack of space, and still holds this device and its keys. */
  full = false;

  readonly #database: IndexedDBStore;
  #store: Store;

  constructor(name: string) {
    this.#store = this.#database = new IndexedDBStore(name);
  }

  get sideRecords(): SideRecords {
    return (this.unusable ? undefined : this.#store.sideRecords)!; // absent in memory
  }

  async load(): Promise<Saved> {
    let saved: Saved;
    try {
      saved = await this.#database.load();
    } catch (e) {
      if (!isOutage(e)) throw e;
      this.unusable = e;
      const readable = e.code === "store_full" && (await this.#database.read().catch(() => undefined));
      if (!readable || !readable.meta) return (this.#store = new MemoryStore()).load();
      saved = readable;
      this.full = true;
    }
    this.keysName = this.#database.keysName;
    return saved;
  }

  apply(changes: Changes): Promise<MessageRecord[]> {
    return this.unusable ? Promise.reject(this.unusable) : this.#store.apply(changes);
  }

  /** Continues with an empty store in memory, if that helps after an error. An offline user is better off with a refusal. */
  fallBack(e: StoreError): boolean {
    const keepsCache = e.code === "store_full" && this.#store === this.#database && !navigator.onLine;
    if (!isOutage(e) || keepsCache) return false;
    this.full = e.code === "store_full" && "keysName" in this;
    this.unusable = undefined;
    this.#store = new MemoryStore();
    return true;
  }

  messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]> {
    return this.#store.messages(conversation, from, to, max);
  }

  close(): Promise<void> {
    return this.#database.close();
  }

  async erase(): Promise<void> {
    await this.#database.erase().catch((e: unknown) => (e instanceof NoDatabase ? undefined : Promise.reject(e)));
  }
}

/** Whether the database is full or broken. One that a newer SDK or another tab has taken over is neither. */
function isOutage(e: unknown): e is StoreError {
  return e instanceof StoreError && e.code !== "replaced" && (e.cause as Error | undefined)?.name !== "VersionError";
}
