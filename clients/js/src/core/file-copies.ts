// The outbox's own copies of the files that it sends.
import type { MediaId, UploadOptions } from "../api.js";
import type { FileContent } from "../attachment-api.js";
import { ParleyError, reasonOf } from "../errors.js";
import type { FileRecord, SideRecords, Store } from "../store.js";
import type { Destination } from "../upload-blob.js";
import type { Upload } from "../upload.js";
import type { Core } from "./core.js";
import type { LayerCalls } from "./layer.js";

/** Where the copies are kept: in the store, or in a host's directory. */
export interface FileCopies {
  /** Deletes copies that a killed process has left. It runs before any `add`. */
  sweep(needed: readonly FileRecord[]): Promise<void>;
  /**
   * Makes a copy, and resolves with its size. It is durable unless this sets `file.inMemory`. `admit` throws for a size that is not
   * allowed. A photo loses its position.
   */
  add(file: Omit<FileRecord, "size">, content: FileContent, admit: (size: number) => void, photo: boolean): Promise<number>;
  upload(conversation: string, file: FileRecord, options: UploadOptions, upload: Upload): Promise<MediaId>;
  /** Gives up a copy. With `sent`, a host moves it to its download cache. */
  release(file: FileRecord, sent?: SentFile): Promise<void>;
}

export interface SentFile {
  readonly conversation: string;
  readonly seq: number;
  readonly media: MediaId;
}

const PREFIX = "file/";
const inMemory = /* @__PURE__ */ new WeakMap<Store, Map<string, Uint8Array>>();

/** Keeps the copies that a store cannot take, for as long as that object lives. */
function memoryRecords(store: Store): SideRecords {
  const records = inMemory.get(store) ?? new Map<string, Uint8Array>();
  inMemory.set(store, records);
  return {
    keys: async (prefix) => [...records.keys()].filter((key) => key.startsWith(prefix)),
    values: async (prefix) => [...records].filter(([key]) => key.startsWith(prefix)).map(([, value]) => value),
    write: async (changes) => changes.forEach((value, key) => (value ? records.set(key, value) : records.delete(key))),
  };
}

/** The copies of a client that has no host. They are bytes, because a `File` only refers to a file that can change. */
export class StoredCopies implements FileCopies {
  readonly #core: Core;

  constructor(core: Core) {
    this.#core = core;
  }

  /** Throws once the client has stopped, because IndexedDB would create an erased database again. */
  get #records(): SideRecords {
    this.#core.usable();
    return this.#core.store.sideRecords ?? memoryRecords(this.#core.store);
  }

  async sweep(needed: readonly FileRecord[]): Promise<void> {
    const orphans = (await this.#records.keys(PREFIX)).filter((key) => !needed.some(({ id }) => key === PREFIX + id));
    if (orphans.length > 0) await this.#records.write(new Map(orphans.map((key) => [key, undefined])));
  }

  async add(file: Omit<FileRecord, "size">, content: FileContent, admit: (size: number) => void, photo: boolean): Promise<number> {
    const blob = ArrayBuffer.isView(content) ? new Blob([content as Uint8Array<ArrayBuffer>]) : content;
    if (!("arrayBuffer" in blob)) throw new ParleyError("bad_request", "a file must be a Blob or a Uint8Array; a path needs openClient");
    admit(blob.size);
    const buffer = await blob.arrayBuffer().catch((cause: unknown) => {
      throw new ParleyError("no_media", "reading a file failed: " + reasonOf(cause), { cause });
    });
    if (photo) (await import("../photo-position.js")).removePosition(new Uint8Array(buffer));
    const copy = new Map([[PREFIX + file.id, new Uint8Array(buffer)]]);
    await this.#records.write(copy).catch((e: ParleyError) => {
      // Only a browser's default store continues in memory. A user without a connection is better off with a refusal.
      const { store, session } = this.#core;
      if (e.code !== "store_full" || !("fallBack" in store) || !session?.open || !navigator.onLine) throw e;
      file.inMemory = true;
      return memoryRecords(store).write(copy);
    });
    return buffer.byteLength;
  }

  async read(id: string, type: string): Promise<Blob> {
    const bytes = inMemory.get(this.#core.store)?.get(PREFIX + id) ?? (await this.#records.values(PREFIX + id))[0];
    if (!bytes) throw new ParleyError("no_media", "the outbox's copy of the file is missing");
    return new Blob([bytes as Uint8Array<ArrayBuffer>], { type });
  }

  async upload(conversation: string, { id, type }: FileRecord, options: UploadOptions, upload: Upload): Promise<MediaId> {
    const { calls, o } = this.#core;
    const to: Destination = {
      url: o.url,
      ticket: (...args) => calls.upload(conversation, ...args),
      seal: o.encryption && ((...args) => calls.encryption("sealFile", conversation, ...args) as ReturnType<LayerCalls["sealFile"]>),
    };
    return (await import("../upload-blob.js")).uploadBlob(await this.read(id, type), options, to, upload);
  }

  async release({ id }: FileRecord): Promise<void> {
    if (inMemory.get(this.#core.store)?.delete(PREFIX + id)) return;
    await this.#records.write(new Map([[PREFIX + id, undefined]]));
  }
}
