// The cache of downloaded files.
import { ParleyError } from "../index.js";
import { abortReason, throwIfAborted, type Control, type Disk } from "./disk.js";
import type { LocalFile } from "./host.js";

const filesMax = 1_000;
/** How many downloads run at once, and how many calls may wait for one. */
const runningMax = 4;
const callersMax = 1_000;

interface Entry {
  readonly id: string;
  readonly media: string;
  readonly done: Promise<LocalFile>;
  readonly callers: Set<Control>;
  readonly controller: AbortController;
  file?: LocalFile;
}

/** Shares a download between its callers, and deletes the files that were used least recently. */
export class Downloads {
  readonly #disk: Disk;
  readonly #bytesMax: number;
  readonly #entries = new Map<string, Entry>();
  readonly #queue: (() => void)[] = [];
  #running = 0;
  #callers = 0;

  constructor(disk: Disk, bytesMax: number) {
    this.#disk = disk;
    this.#bytesMax = bytesMax;
  }

  /** Returns a file, which `load` fetches if necessary. The download stops when all its callers have aborted. */
  async get(id: string, media: string, { progress, signal }: Control, load: (control: Control) => Promise<LocalFile>): Promise<LocalFile> {
    throwIfAborted(signal);
    this.#disk.check();
    if (this.#callers >= callersMax) throw new ParleyError("overloaded", `more than ${callersMax} downloads are pending`);
    const entry = this.#entries.get(id + media) ?? this.#start(id, media, load);
    this.#entries.delete(id + media);
    this.#entries.set(id + media, entry);
    let leave!: (why: unknown) => void;
    const left = new Promise<never>((_, reject) => (leave = reject));
    const abort = () => leave(abortReason(signal!));
    const caller: Control = {
      progress(done, size) {
        try {
          progress?.(done, size);
        } catch (e) {
          leave(e);
        }
      },
    };
    signal?.addEventListener("abort", abort);
    entry.callers.add(caller);
    this.#callers++;
    try {
      return await Promise.race([entry.done, left]);
    } finally {
      signal?.removeEventListener("abort", abort);
      entry.callers.delete(caller);
      this.#callers--;
      if (!entry.file && entry.callers.size === 0) this.#drop(entry);
    }
  }

  /** Returns the media IDs of a conversation's files. */
  of(id: string): string[] {
    return [...this.#entries.values()].filter((entry) => entry.id === id).map((entry) => entry.media);
  }

  delete(id: string, media: string): void {
    const entry = this.#entries.get(id + media);
    if (entry) this.#drop(entry);
  }

  #drop(entry: Entry): void {
    if (this.#entries.get(entry.id + entry.media) === entry) this.#entries.delete(entry.id + entry.media);
    entry.controller.abort();
    if (entry.file) void this.#disk.remove(entry.file.path);
  }

  #start(id: string, media: string, load: (control: Control) => Promise<LocalFile>): Entry {
    const [callers, controller] = [new Set<Control>(), new AbortController()];
    const progress = (done: number, size: number) => callers.forEach((caller) => caller.progress!(done, size));
    const done = this.#inTurn(() => load({ progress, signal: controller.signal }))
      .then((file) => {
        entry.file = file;
        if (controller.signal.aborted) this.#drop(entry);
        else this.#trim(entry);
        throwIfAborted(controller.signal);
        return file;
      })
      .catch((e: unknown) => {
        throw controller.signal.aborted ? new ParleyError("no_media", `file ${media} was deleted`) : e;
      });
    const entry: Entry = { id, media, done, callers, controller };
    return entry;
  }

  async #inTurn<T>(task: () => Promise<T>): Promise<T> {
    if (this.#running < runningMax) this.#running++;
    else await new Promise<void>((resolve) => this.#queue.push(resolve));
    try {
      return await task();
    } finally {
      const next = this.#queue.shift();
      if (next) next();
      else this.#running--;
    }
  }

  #trim(newest: Entry): void {
    const stored = [...this.#entries.values()].filter((entry) => entry.file);
    let [count, bytes] = [stored.length, stored.reduce((sum, entry) => sum + entry.file!.size, 0)];
    for (const entry of stored) {
      if (count <= filesMax && bytes <= this.#bytesMax) return;
      if (entry === newest) continue;
      count--;
      bytes -= entry.file!.size;
      this.#drop(entry);
    }
  }
}
