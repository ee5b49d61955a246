/** How many decrypted files a tab keeps, and their total size. */
const filesMax = 256;
const bytesMax = 256 * 1024 * 1024;

interface Entry {
  readonly url: Promise<string | undefined>;
  size: number;
}

/** The blob URLs of decrypted files. Those used least recently are revoked first. */
export class Blobs {
  readonly #known = new Map<string, Entry>();
  #bytes = 0;

  get(key: string, open: () => Promise<Blob | undefined>): Promise<string | undefined> {
    const entry: Entry = this.#known.get(key) ?? {
      size: 0,
      url: open().then(
        (blob) => {
          if (!blob) return void this.#known.delete(key);
          this.#bytes += entry.size = blob.size + 1; // 0 means in flight
          for (const [other, { size }] of this.#known)
            if (other !== key && size && (this.#bytes > bytesMax || this.#known.size > filesMax)) this.#revoke(other);
          return URL.createObjectURL(blob);
        },
        (e: unknown) => {
          this.#known.delete(key);
          throw e;
        },
      ),
    };
    this.#known.delete(key);
    this.#known.set(key, entry);
    return entry.url;
  }

  clear(): void {
    for (const key of this.#known.keys()) this.#revoke(key);
  }

  #revoke(key: string): void {
    const { url, size } = this.#known.get(key)!;
    this.#known.delete(key);
    this.#bytes -= size;
    url.then(
      (u) => u && URL.revokeObjectURL(u),
      () => {},
    );
  }
}
