import type { ConversationId, SendOptions, Failure } from "@parleychat/client";
import type { Prepared } from "./prepare.ts";

/** A message that cannot enter the SDK's outbox yet: its files, or those of an earlier message, are not uploaded. */
export interface UploadRecord {
  /** Also the idempotency key of the send. */
  readonly id: string;
  readonly conversation: ConversationId;
  /** Milliseconds since 1970, raised where needed to keep the queue in order. */
  readonly at: number;
  readonly files: readonly Prepared[];
  /** The whole text, if there are no files. */
  readonly caption: string;
  readonly extras: SendOptions;
  /** Set after a refusal that a retry would not fix. */
  error: Failure | null;
}

/** UploadStore keeps one user's queued uploads in IndexedDB, for all tabs. */
export class UploadStore {
  readonly name: string;

  /** `owner` is unique to the user and tenant. */
  constructor(owner: string) {
    this.name = `parley-uploads ${owner}`;
  }

  all(): Promise<UploadRecord[]> {
    return this.transact("readonly", (s) => s.getAll());
  }

  async add(record: UploadRecord): Promise<void> {
    await this.transact("readwrite", (s) => s.put(record));
  }

  /** Sets or clears the error, unless another tab has removed the record. */
  async setError(id: string, error: Failure | null): Promise<void> {
    await this.transact("readwrite", (s) => {
      const found = s.get(id);
      found.onsuccess = () => {
        if (found.result) s.put({ ...found.result, error });
      };
      return found;
    });
  }

  async remove(id: string): Promise<void> {
    await this.transact("readwrite", (s) => s.delete(id));
  }

  async erase(): Promise<void> {
    await result(indexedDB.deleteDatabase(this.name));
  }

  /** Each transaction has its own connection, so that none is left open to block a deletion. */
  private async transact<T>(mode: IDBTransactionMode, run: (s: IDBObjectStore) => IDBRequest<T>): Promise<T> {
    const opening = indexedDB.open(this.name, 1);
    opening.onupgradeneeded = () => opening.result.createObjectStore("uploads", { keyPath: "id" });
    const db = await result(opening);
    try {
      const tx = db.transaction("uploads", mode, { durability: "strict" });
      const request = run(tx.objectStore("uploads"));
      return await new Promise((resolve, reject) => {
        tx.oncomplete = () => resolve(request.result);
        tx.onabort = () => reject(tx.error);
      });
    } finally {
      db.close();
    }
  }
}

function result<T>(request: IDBRequest<T>): Promise<T> {
  return new Promise((resolve, reject) => {
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
}
