import { StoreError } from "../errors.js";
import { committed, deleted, opened } from "../indexeddb-store.js";
import { randomHex } from "../wire/bytes.js";
import type { EncryptionStore } from "./store.js";

// The database has two object stores: "records", and "owner" with the token of the last call of
// open. Every write checks the token, so a frozen former leader writes nothing, and neither does
// a tab whose database was cleared.
const stores = ["records", "owner"];

/** Keeps everything in a database of the browser. */
export class IndexedDBEncryptionStore implements EncryptionStore {
  readonly #name: string;
  #db: IDBDatabase | undefined;
  #token = "";

  constructor(name: string) {
    this.#name = name;
  }

  async open(): Promise<void> {
    await this.close();
    const db = await opened(this.#name, 1, (created) => stores.forEach((name) => created.createObjectStore(name)));
    db.onversionchange = () => db.close(); // it is being deleted
    this.#db = db;
    const tx = this.#begin("readwrite");
    tx.objectStore("owner").put((this.#token = randomHex(16)), 0);
    await committed(tx);
  }

  async read(from: string, to: string, max: number): Promise<[string, Uint8Array][]> {
    const tx = this.#begin("readonly");
    const range = IDBKeyRange.bound(from, to, false, true);
    const keys = tx.objectStore("records").getAllKeys(range, max);
    const values = tx.objectStore("records").getAll(range, max) as IDBRequest<Uint8Array[]>;
    await committed(tx);
    return values.result.map((value, i) => [keys.result[i] as string, value]);
  }

  async write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void> {
    const tx = this.#begin("readwrite");
    const records = tx.objectStore("records");
    const owner = tx.objectStore("owner").get(0);
    let refused: StoreError | undefined;
    owner.onsuccess = () => {
      if (owner.result !== this.#token) {
        refused = owner.result
          ? new StoreError("replaced", "another tab is the leader")
          : new StoreError("store_broken", "the database was cleared");
        return tx.abort();
      }
      for (const [key, value] of changes) {
        if (value) records.put(value, key);
        else records.delete(key);
      }
    };
    await committed(tx).catch((e: unknown) => Promise.reject(refused ?? e));
  }

  async close(): Promise<void> {
    this.#db?.close();
    this.#db = undefined;
  }

  async erase(): Promise<void> {
    await this.close();
    await deleted(this.#name);
  }

  #begin(mode: IDBTransactionMode): IDBTransaction {
    try {
      return this.#db!.transaction(stores, mode, { durability: "strict" });
    } catch (cause) {
      throw new StoreError("store_broken", "the database is closed", cause);
    }
  }
}
