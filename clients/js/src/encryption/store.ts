/**
 * An ordered key-value store for the encryption layer. Keys are ASCII. Values contain secrets and
 * plaintext. One client uses it at a time, and it has at most one `write` in flight.
 */
export interface EncryptionStore {
  /** Takes the store over. If another user has it open, that user's writes must fail from now on. It can be called again after `close`. */
  open(): Promise<void>;
  /** Returns the first `max` entries with `from <= key < to`, in key order. */
  read(from: string, to: string, max: number): Promise<[key: string, value: Uint8Array][]>;
  /** Applies all changes or none, and resolves once they are durable. `undefined` deletes a key. */
  write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void>;
  close(): Promise<void>;
  /** Deletes everything, and closes the store. */
  erase(): Promise<void>;
}

/** A map whose keys can be read in order. */
export class SortedMap<V> {
  readonly values = new Map<string, V>();
  #keys: string[] | undefined;

  set(key: string, value: V | undefined): void {
    if (this.values.has(key) !== (value !== undefined)) {
      if (value === undefined) this.#keys?.splice(this.#search(key), 1);
      else this.#keys?.splice(this.#search(key), 0, key);
    }
    if (value === undefined) this.values.delete(key);
    else this.values.set(key, value);
  }

  range(from: string, to: string, max: number): [string, V][] {
    this.#keys ??= [...this.values.keys()].sort();
    const start = this.#search(from);
    return this.#keys.slice(start, Math.min(this.#search(to), start + max)).map((key) => [key, this.values.get(key)!]);
  }

  /** Returns the index of the first key that is not below the given one. */
  #search(key: string): number {
    const keys = this.#keys!;
    let [low, high] = [0, keys.length];
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (keys[middle]! < key) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

/** Keeps everything in memory. Closing a client leaves it as it is, for the next one. */
export class MemoryEncryptionStore implements EncryptionStore {
  #entries = new SortedMap<Uint8Array>();

  async open(): Promise<void> {}

  async read(from: string, to: string, max: number): Promise<[string, Uint8Array][]> {
    return this.#entries.range(from, to, max);
  }

  async write(changes: ReadonlyMap<string, Uint8Array | undefined>): Promise<void> {
    for (const [key, value] of changes) this.#entries.set(key, value);
  }

  async close(): Promise<void> {}

  async erase(): Promise<void> {
    this.#entries = new SortedMap();
  }
}
