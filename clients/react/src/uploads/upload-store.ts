import type { ConversationId, Failure, SendOptions } from "@parleychat/client";
import type { Prepared } from "./prepare.ts";

/** A message that was waiting for its files, or for those of an earlier message. */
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
  /** Set if it has failed, and waits for the user to resend or discard it. */
  readonly error: Failure | null;
}

/** UploadStore reads the queue in which versions up to 0.3.0 kept one user's uploads. */
export class UploadStore {
  readonly name: string;

  /** `owner` is unique to the user and tenant. */
  constructor(owner: string) {
    this.name = `parley-uploads ${owner}`;
  }

  all(): Promise<UploadRecord[]> {
    return this.transact("readonly", (s) => s.getAll());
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
