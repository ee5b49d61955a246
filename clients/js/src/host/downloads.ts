// The downloads in flight, in front of the cache.
import { ParleyError } from "../index.js";
import { abortReason, throwIfAborted, type Control } from "./disk.js";
import type { FileCache, Source } from "./file-cache.js";
import type { LocalFile } from "./host.js";

/** How many downloads run at once, and how many calls may wait for one. */
const runningMax = 4;
const callersMax = 1_000;

type Load = (control: Control) => Promise<LocalFile>;

interface Entry {
  readonly source: Source;
  readonly done: Promise<LocalFile>;
  readonly callers: Set<Control>;
  readonly controller: AbortController;
}

const keyOf = ({ conversation, media }: Source): string => conversation + media;

/** Shares a download between its callers, and puts the file into the cache. */
export class Downloads {
  readonly #entries = new Map<string, Entry>();
  readonly #queue: (() => void)[] = [];
  #running = 0;
  #callers = 0;

  constructor(readonly cache: FileCache) {}

  /**
   * Returns a file, which `load` fetches if necessary. The download stops when all its callers have aborted.
   * A `local` load does not wait for other downloads.
   */
  async get(source: Source, { progress, signal }: Control, load: Load, local = false): Promise<LocalFile> {
    throwIfAborted(signal);
    if (this.#callers >= callersMax) throw new ParleyError("overloaded", `more than ${callersMax} downloads are pending`);
    const entry = this.#entries.get(keyOf(source)) ?? this.#start(source, local ? load : (control) => this.#inTurn(() => load(control)));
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
      if (entry.callers.size === 0) this.#end(entry);
    }
  }

  /** Returns the files that are in flight or cached. */
  async sources(): Promise<Source[]> {
    const inFlight = [...this.#entries.values()].map(({ source }) => source);
    return [...inFlight, ...(await this.cache.sources())];
  }

  async delete(source: Source): Promise<void> {
    const entry = this.#entries.get(keyOf(source));
    if (entry) this.#end(entry);
    await this.cache.delete(source.conversation, source.media);
  }

  #end(entry: Entry): void {
    if (this.#entries.get(keyOf(entry.source)) === entry) this.#entries.delete(keyOf(entry.source));
    entry.controller.abort();
  }

  #start(source: Source, load: Load): Entry {
    const [callers, controller] = [new Set<Control>(), new AbortController()];
    const progress = (done: number, size: number) => callers.forEach((caller) => caller.progress!(done, size));
    const done = this.#obtain(source, load, { progress, signal: controller.signal }).catch((e: unknown) => {
      throw controller.signal.aborted ? new ParleyError("no_media", `file ${source.media} was deleted`) : e;
    });
    const entry = { source, done, callers, controller };
    this.#entries.set(keyOf(source), entry);
    return entry;
  }

  async #obtain(source: Source, load: Load, control: Control): Promise<LocalFile> {
    const cached = await this.cache.get(source.conversation, source.media);
    const stored = cached ?? (await this.cache.add(source, await load(control)));
    const file = (await this.cache.name(source)) ?? stored;
    if (file === cached) return file;
    if (control.signal?.aborted) await this.cache.delete(source.conversation, source.media);
    throwIfAborted(control.signal);
    return file;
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
}
