import { amend, byMessage } from "./amend.js";
import { reasonOf, StoreError } from "./errors.js";
import type { Changes, ConversationRecord, DraftRecord, LaneRecord, MessageRecord, MetaRecord, Saved, SideRecords, Store } from "./store.js";

// The database, version 2. One of an earlier version is emptied. Keys:
//
//   meta           "meta" → MetaRecord, "epoch" → number, and the side records, whose keys have a slash
//   conversations  id
//   lanes          conversation
//   drafts         id
//   messages       [conversation, seq]
//
// The epoch is raised by whoever loads the store, and checked in every change: a tab
// that believes to lead, and is not the last that began to, writes nothing.
const version = 2;
const all = ["meta", "conversations", "lanes", "drafts", "messages"];

/** The longest wait before an aborted transaction is retried, in milliseconds. The waits add up to 2.5 seconds. */
const retryWaitMax = 1_280;

/** Keeps everything in a database of the browser; see docs/sdk/javascript.md. */
export class IndexedDBStore implements Store {
  #db: IDBDatabase | undefined;
  #epoch = 0;

  readonly #name: string;

  /** The name of the database in which the encryption layer keeps this device's keys. */
  readonly keysName: string;

  constructor(name: string) {
    this.#name = name;
    this.keysName = "keys of " + name;
  }

  load(): Promise<Saved> {
    return this.#persist(() => this.#load("readwrite"));
  }

  /** Returns what `load` would, without taking the database over. It works in a full browser. */
  read(): Promise<Saved> {
    return this.#persist(() => this.#load("readonly"));
  }

  async #load(mode: IDBTransactionMode): Promise<Saved> {
    const tx = await this.#begin(mode);
    const meta = tx.objectStore("meta");
    const epoch = meta.get("epoch") as IDBRequest<number | undefined>;
    epoch.onsuccess = () => {
      if (mode === "readonly") return;
      this.#epoch = (epoch.result ?? 0) + 1;
      meta.put(this.#epoch, "epoch");
    };
    const found = meta.get("meta") as IDBRequest<MetaRecord | undefined>;
    const conversations = tx.objectStore("conversations").getAll() as IDBRequest<ConversationRecord[]>;
    const lanes = tx.objectStore("lanes").getAll() as IDBRequest<LaneRecord[]>;
    const drafts = tx.objectStore("drafts").getAll() as IDBRequest<DraftRecord[]>;
    await startsWithin(openWait, tx, epoch);
    return { meta: found.result, conversations: conversations.result, lanes: lanes.result, drafts: drafts.result };
  }

  apply(c: Changes): Promise<MessageRecord[]> {
    return this.#persist(() => this.#apply(c));
  }

  readonly sideRecords: SideRecords = {
    keys: (prefix) => this.#readSide("getAllKeys", prefix),
    values: (prefix) => this.#readSide("getAll", prefix),
    write: (changes) => this.#persist(() => this.#writeSide(changes)),
  };

  #readSide<T>(method: "getAll" | "getAllKeys", prefix: string): Promise<T[]> {
    return this.#persist(async () => {
      const tx = await this.#begin("readonly");
      const found = tx.objectStore("meta")[method](IDBKeyRange.bound(prefix, prefix + "\x7f"));
      await committed(tx);
      return found.result as T[];
    });
  }

  /** It accepts a database that was cleared, which the next `apply` reports. */
  async #writeSide(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void> {
    const tx = await this.#begin("readwrite");
    const meta = tx.objectStore("meta");
    const epoch = meta.get("epoch") as IDBRequest<number | undefined>;
    let refused: StoreError | undefined;
    epoch.onsuccess = () => {
      try {
        if ((epoch.result ?? this.#epoch) !== this.#epoch) refused = new StoreError("replaced", "another tab is the leader");
        else changes.forEach((value, key) => (value ? meta.put(value, key) : meta.delete(key)));
      } catch (e) {
        refused = failed(e);
      }
      if (refused) tx.abort();
    };
    await committed(tx).catch((e: unknown) => Promise.reject(refused ?? e));
  }

  async #apply(c: Changes): Promise<MessageRecord[]> {
    const tx = await this.#begin("readwrite");
    const amended: MessageRecord[] = [];
    let refused: StoreError | undefined;
    const epoch = tx.objectStore("meta").get("epoch") as IDBRequest<number | undefined>;
    epoch.onsuccess = () => {
      if (epoch.result === this.#epoch) {
        try {
          write(tx, c, amended);
        } catch (e) {
          refused = failed(e);
          tx.abort();
        }
        return;
      }
      refused = epoch.result === undefined
        ? new StoreError("store_broken", "the database was cleared", undefined, true)
        : new StoreError("replaced", "another tab is the leader");
      if (epoch.result === undefined) tx.objectStore("meta").put(this.#epoch, "epoch");
      else tx.abort();
    };
    try {
      await startsWithin(writeWait, tx, epoch);
    } catch (e) {
      throw refused ?? e;
    }
    if (refused !== undefined) throw refused;
    return amended;
  }

  messages(conversation: string, from: number, to: number, max: number): Promise<MessageRecord[]> {
    return this.#persist(async () => {
      const tx = await this.#begin("readonly");
      const found = tx.objectStore("messages").getAll(stretch(conversation, from, to), max) as IDBRequest<MessageRecord[]>;
      await committed(tx);
      return found.result;
    });
  }

  async close(): Promise<void> {
    this.#db?.close();
    this.#db = undefined;
  }

  async erase(): Promise<void> {
    await this.close();
    await deleted(this.keysName);
    await deleted(this.#name);
  }

  /**
   * Runs a transaction, and again if the browser aborts it, as it does when it closes the
   * database under it. Nothing here does harm when it is done twice.
   */
  async #persist<T>(run: () => Promise<T>): Promise<T> {
    for (let wait = 5; ; wait *= 2) {
      try {
        return await run();
      } catch (e) {
        if (!(e instanceof Aborted) || wait > retryWaitMax) throw e;
      }
      await this.close();
      await new Promise((resolve) => setTimeout(resolve, wait));
    }
  }

  /** Begins a transaction. A connection that the browser has closed is opened anew, once. */
  async #begin(mode: IDBTransactionMode): Promise<IDBTransaction> {
    const begin = (db: IDBDatabase) => db.transaction(all, mode, { durability: "strict" });
    try {
      return begin(this.#db!);
    } catch {
      return begin(await this.#open());
    }
  }

  async #open(): Promise<IDBDatabase> {
    await this.close();
    const db = await opened(this.#name, version, upgrade).catch((e: unknown) => {
      throw notOpened(e);
    });
    const gone = () => {
      db.close();
      if (this.#db === db) this.#db = undefined;
    };
    db.onversionchange = gone; // somebody deletes it, or a newer version wants it
    db.onclose = gone;
    return (this.#db = db);
  }
}

function upgrade(db: IDBDatabase): void {
  for (const store of [...db.objectStoreNames]) db.deleteObjectStore(store);
  db.createObjectStore("meta");
  const keys = { conversations: "id", lanes: "conversation", drafts: "id", messages: ["conversation", "seq"] };
  for (const [store, keyPath] of Object.entries(keys)) db.createObjectStore(store, { keyPath });
}

export function deleted(name: string): Promise<void> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  return new Promise<void>((resolve, reject) => {
    const r = indexedDB.deleteDatabase(name);
    r.onsuccess = () => resolve();
    r.onerror = () => reject(r.error);
    timer = setTimeout(() => reject(timedOut()), 3 * openWait); // the browser still deletes it when it can
  }).catch((e: unknown) => Promise.reject(notOpened(e))).finally(() => clearTimeout(timer));
}

/** How long the browser's storage may take to answer, in milliseconds. */
export const openWait = 10_000;

/** How long a write may wait for its turn, which can be behind the copy of a large file. */
const writeWait = 60_000;

const timedOut = (): StoreError => new StoreError("store_broken", "IndexedDB does not answer");

function notOpened(e: unknown): StoreError {
  if (e instanceof StoreError) return e;
  return forbids.has((e as Error | null)?.name ?? "") ? new NoDatabase("store_broken", "IndexedDB: " + reasonOf(e), e) : failed(e);
}

/** How long the browser is given to open a database before it is asked again, in milliseconds. */
const openAgain = 1_000;

/** Opens a database. Chromium forgets who asks while it clears what an origin has stored, and never answers. */
export function opened(name: string, version: number, upgrade: (db: IDBDatabase) => void): Promise<IDBDatabase> {
  let again: ReturnType<typeof setInterval> | undefined;
  return new Promise<IDBDatabase>((resolve, reject) => {
    let over = false; // what is opened later is nobody's
    let asked = 0; // unlike a clock, it stands still while the page is frozen
    const ask = () => {
      if (asked++ * openAgain >= openWait) {
        over = true;
        return reject(timedOut());
      }
      const r = indexedDB.open(name, version); // which some browsers forbid
      r.onupgradeneeded = () => upgrade(r.result);
      r.onsuccess = () => {
        if (over) r.result.close();
        over = true;
        resolve(r.result);
      };
      r.onerror = () => {
        over = true;
        reject(r.error);
      };
    };
    ask();
    again = setInterval(ask, openAgain);
  }).finally(() => clearInterval(again));
}

/** Makes changes, and adds the messages that were amended to `amended`. */
function write(tx: IDBTransaction, c: Changes, amended: MessageRecord[]): void {
  const conversations = tx.objectStore("conversations");
  const messages = tx.objectStore("messages");
  const drafts = tx.objectStore("drafts");
  if (c.meta !== undefined) tx.objectStore("meta").put(c.meta, "meta");
  for (const id of c.gone) {
    conversations.delete(id);
    messages.delete(stretch(id, 0, Infinity));
  }
  for (const v of c.conversations) conversations.put(v);
  for (const l of c.lanes) tx.objectStore("lanes").put(l);
  for (const d of c.drafts) drafts.put(d);
  for (const id of c.dropped) drafts.delete(id);
  for (const cut of c.cut) messages.delete(stretch(cut.conversation, cut.from, cut.to));
  for (const m of c.messages) messages.put(m);
  for (const all of byMessage(c.amendments)) {
    const found = messages.get([all[0]!.conversation, all[0]!.seq]) as IDBRequest<MessageRecord | undefined>;
    found.onsuccess = () => {
      const m = amend(found.result, all);
      if (!m) return;
      messages.put(m);
      amended.push(m);
    };
  }
}

function stretch(conversation: string, from: number, to: number): IDBKeyRange {
  return IDBKeyRange.bound([conversation, from], [conversation, to]);
}

/** There is no database for this page: the browser has none, or forbids it. */
export class NoDatabase extends StoreError {}

/** What browsers say then. */
const forbids = new Set(["SecurityError", "InvalidStateError", "ReferenceError", "TypeError"]);

/** The browser ended a transaction, for no reason that lies in it. */
class Aborted extends StoreError {}

export function committed(tx: IDBTransaction): Promise<void> {
  return new Promise<void>((resolve, reject) => {
    const over = (then: () => void) => () => {
      tx.db.removeEventListener("close", closed);
      then();
    };
    // Chromium forgets what begins while it closes the database: only this event comes.
    const closed = over(() => reject(failed(null)));
    tx.db.addEventListener("close", closed);
    tx.oncomplete = over(resolve);
    tx.onabort = over(() => reject(failed(tx.error)));
  });
}

/**
 * Like `committed`, but aborts a transaction whose first request gets no answer in time, as behind a frozen tab's. One that has
 * started has no limit, because it may still commit.
 */
function startsWithin(ms: number, tx: IDBTransaction, first: IDBRequest): Promise<void> {
  let timer: ReturnType<typeof setInterval> | undefined;
  return new Promise<void>((resolve, reject) => {
    committed(tx).then(resolve, reject);
    // Counting ticks leaves out the time for which this page was frozen.
    timer = setInterval(() => {
      if (first.readyState === "done" || (ms -= openAgain) > 0) return;
      reject(timedOut());
      tx.abort();
    }, openAgain);
  }).finally(() => clearInterval(timer));
}

function failed(cause: unknown): StoreError {
  const name = (cause as { name?: string } | null)?.name;
  return name === "QuotaExceededError"
    ? new StoreError("store_full", "storage is full", cause)
    : new Aborted("store_broken", "IndexedDB: " + reasonOf(cause), cause);
}
