// The host's file calls with typed errors, limits and temporary files.
import type { Post } from "../core/link-route.js";
import { foreignAnswer } from "../download.js";
import type { Http } from "../encryption/server.js";
import { ParleyError as BundledError, reasonOf } from "../errors.js";
import { ParleyError, StoreError } from "../index.js";
import { persevere, retriesMax, stallMax, stallMin, watched } from "../stall.js";
import type { UploadTicket } from "../store.js";
import { Upload, type Send, type Source } from "../upload.js";
import { randomHex, textOf } from "../wire/bytes.js";
import { pathOf, type ServerAddress } from "./addresses.js";
import { OPAQUE, typeOfPath } from "../file-types.js";
import type { FileSource, HostFiles, Transfer } from "./host.js";

/** The size of the response to a POST. */
const responseMax = 65_536;

/** What the caller of a transfer can pass. */
export interface Control {
  readonly progress?: ((done: number, size: number) => void) | undefined;
  readonly signal?: AbortSignal | undefined;
}

/** Returns what an aborted call rejects with. React Native's signals have no reason. */
export const abortReason = (signal: AbortSignal): unknown =>
  (signal.reason as unknown) ?? Object.assign(new Error("the operation was aborted"), { name: "AbortError" });

export function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted) throw abortReason(signal);
}

const closedError = (): ParleyError => new ParleyError("closed", "the client was closed");

function typed(e: unknown, what: string, otherwise: "network" | "unavailable"): ParleyError {
  const [{ code }, message] = [Object(e) as { code?: unknown }, `${what} failed: ${reasonOf(e)}`];
  if (code === "ENOSPC" || code === "EDQUOT") return new StoreError("store_full", message, e);
  return new ParleyError(code === "ENOENT" || code === "EISDIR" || code === "EACCES" ? "bad_request" : otherwise, message, { cause: e });
}

/** The host's bundle has its own copy of the class for the code that it shares with browsers. Apps know only the exported one. */
const exported = (e: unknown): unknown =>
  e instanceof BundledError && !((e as unknown) instanceof ParleyError) ? new ParleyError(e.code, e.message, { cause: e.cause }) : e;

/** A file to upload, and the ticket for exactly these bytes. */
export interface LocalSource extends Omit<Source, "send"> {
  readonly path: string;
}

type Served = Awaited<ReturnType<HostFiles["download"]>>;

/** The SDK deletes these directories whole, so they have names that an app would not choose for its own files. */
const FILES = "parley-files";
const OUTBOX = "parley-outbox";
const CACHE = "parley-cache";

export interface Directories {
  readonly directory: string;
  readonly cacheDirectory: string;
}

/** Deletes the files of all clients that have used a directory. */
export async function removeFiles(files: HostFiles, { directory, cacheDirectory }: Directories): Promise<void> {
  const paths = [directory, cacheDirectory].flatMap((parent) => [FILES, OUTBOX, CACHE].map((name) => `${parent}/${name}`));
  await Promise.all([...new Set(paths)].map((path) => files.remove(path))).catch((e: unknown) => {
    throw typed(e, "deleting files", "unavailable");
  });
}

/** One client's files. Temporary ones are in `parley-files/RANDOM`, so a client that was replaced cannot delete its successor's. */
export class Disk {
  readonly outboxDirectory: string;
  readonly cacheDirectory: string;
  readonly #files: HostFiles;
  readonly #address: ServerAddress;
  readonly #directory: string;
  readonly #own: string;
  readonly #running = new Set<Promise<unknown>>();
  readonly #transfers = new Set<(why: unknown) => void>();
  #swept: Promise<void> | undefined;
  #closed: Promise<void> | undefined;

  constructor(files: HostFiles, address: ServerAddress, { directory, cacheDirectory }: Directories) {
    this.#files = files;
    this.#address = address;
    this.#directory = cacheDirectory;
    this.outboxDirectory = `${directory}/${OUTBOX}`;
    this.cacheDirectory = `${cacheDirectory}/${CACHE}`;
    this.#own = `${cacheDirectory}/${FILES}/${randomHex(8)}`;
  }

  /** Deletes, once, what a killed process has left. */
  sweep(): Promise<void> {
    return (this.#swept ??= this.remove(`${this.#directory}/${FILES}`));
  }

  /** Stops the transfers, waits for the host's calls, and deletes this client's temporary files. */
  close(): Promise<void> {
    for (const stop of this.#transfers) stop(closedError());
    return (this.#closed ??= Promise.allSettled([this.#swept, ...this.#running]).then(() => this.remove(this.#own)));
  }

  /** Whether the host can read and write a part of a file. */
  get hasRanges(): boolean {
    return !!this.#files.readAt && !!this.#files.writeAt;
  }

  /** Throws once the files are gone. */
  check(): void {
    if (this.#closed) throw closedError();
  }

  /** Makes a call of the host. `what` names it in errors. */
  async call<T>(what: string, call: (files: HostFiles) => Promise<T>, otherwise: "network" | "unavailable" = "unavailable"): Promise<T> {
    this.check();
    const running = (async () => call(this.#files))();
    this.#running.add(running);
    try {
      return await running;
    } catch (e) {
      throw typed(e, what, otherwise);
    } finally {
      this.#running.delete(running);
    }
  }

  /** If this fails, the file goes with the directory. */
  async remove(path: string): Promise<void> {
    await this.#files.remove(path).catch(() => {});
  }

  digest(path: string): Promise<{ readonly size: number; readonly sha256: Uint8Array }> {
    return this.call("reading a file", (files) => files.digest(path));
  }

  size(path: string): Promise<number> {
    return this.call("reading a file", async (files) => (files.size ? files.size(path) : (await files.digest(path)).size));
  }

  /** Returns the path and the type of the app's file. Bytes are written to a temporary path. */
  async place(file: FileSource | Blob, temporary: () => string): Promise<{ readonly path: string; readonly type: string }> {
    const blob = Object(file) as Partial<Blob>;
    const bytes = ArrayBuffer.isView(file) ? file : blob.arrayBuffer && new Uint8Array(await blob.arrayBuffer());
    if (!bytes) {
      const path = pathOf((blob as { path?: unknown }).path, "a file's path");
      return { path, type: typeOfPath(path) };
    }
    const path = temporary();
    await this.call("writing a file", (files) => files.write(path, bytes));
    return { path, type: blob.type || OPAQUE };
  }

  /** Runs a task that can ask for temporary paths. They are deleted when it ends, unless it keeps them. */
  async scratch<T>(task: (path: (extension?: string) => string, keep: (path: string) => void) => Promise<T>): Promise<T> {
    await this.sweep();
    await this.call("creating a directory", (files) => files.makeDirectory(this.#own));
    const paths = new Set<string>();
    try {
      return await task(
        (extension = "bin") => {
          const path = `${this.#own}/${randomHex(12)}.${extension}`;
          paths.add(path);
          return path;
        },
        (path) => paths.delete(path),
      );
    } finally {
      for (const path of paths) await this.remove(path);
    }
  }

  /** Makes an address from the server absolute. */
  locate(url: string): Promise<string> {
    const probe = (at: string, signal: AbortSignal) => this.#transfer("request", { signal }, responseMax, (t) => this.#peek(at, t));
    return this.#address.locate(url, probe).catch((e: unknown) => Promise.reject(exported(e) as Error));
  }

  /** Makes a GET request whose body does not matter. */
  #peek(url: string, transfer: Transfer): Promise<Served> {
    return this.scratch((temporary) => this.call("request", (files) => files.download(url, temporary(), transfer), "network"));
  }

  /** Uploads what `open` returns, and resolves with the media ID. See `Upload.run`. */
  upload(open: (earlier: UploadTicket | undefined) => Promise<LocalSource>, control: Control, upload = new Upload()): Promise<string> {
    const source = async (earlier: UploadTicket | undefined): Promise<Source> => {
      const local = await open(earlier);
      return { ...local, send: this.#sender(local) };
    };
    return this.#transfer("upload", control, Infinity, (transfer) => upload.run(source, (url) => this.locate(url), transfer));
  }

  #sender({ path, type }: LocalSource): Send {
    return async ({ method, ...piece }, signal, sent) => {
      const transfer = { signal, progress: (done: number) => sent(done) };
      if (method === "PUT")
        return { status: await this.call("upload", (files) => files.upload(piece.url, path, type, transfer), "network") };
      // Parley refuses to GET an upload's ticket with 405, so a host without `request` goes on with PUT.
      if (!this.#files.request) return this.#peek(piece.url, transfer);
      return this.call("upload", (files) => files.request!({ ...piece, method, path }, transfer), "network");
    };
  }

  /** Saves a file, and continues after an interruption if the host can. Rejects with `too_large` beyond `max` bytes. */
  download(url: string, path: string, max: number, control: Control): Promise<Served> {
    const tries = { failures: 0, retries: 1 };
    /** The length of the response whose beginning the file holds, or 0. A host does not say who sent an interrupted one. */
    let total = 0;
    let furthest = 0;
    const rest = async ({ progress, signal }: Transfer): Promise<Served> => {
      const address = await this.locate(url);
      const stored = total && this.#files.request ? await this.size(path).catch(() => 0) : 0;
      const from = stored < total ? stored : 0;
      const served = await watched("download", tries.failures ? stallMax : stallMin, signal, (aborted, moved) => {
        const onProgress = (done: number, size: number): void => {
          moved();
          total = from === 0 || size === total ? size : 0;
          if (total && done > furthest && this.#files.request) [furthest, tries.failures, tries.retries] = [done, 0, retriesMax];
          progress(done, size);
        };
        return this.call("download", (files) => files.download(address, path, { progress: onProgress, signal: aborted }, from), "network");
      });
      const mixed = served.status === 206 && !total && new ParleyError("network", "download failed: the server sent another range");
      const error = foreignAnswer(served.status, served.type) ?? mixed;
      if (!error) return served.status === 206 ? { ...served, status: 200 } : served;
      if (served.status !== 404) total = 0;
      throw error;
    };
    return this.#transfer("download", control, max, (transfer) => persevere(tries, transfer.signal, () => rest(transfer)));
  }

  /** Only for a host that has `post`. */
  readonly post: Post = (url, token, json, signal) =>
    this.scratch(async (temporary) => {
      const path = temporary();
      const status = await this.#transfer("request", { signal }, responseMax, (transfer) =>
        this.call("request", (files) => files.post!(url, token, json, path, transfer), "network"),
      );
      return status === 200 ? textOf(await this.call("reading a file", (files) => files.read(path))) : undefined;
    });

  /** Runs a transfer that the app, the size limit or the end of the client can stop. */
  async #transfer<T>(what: string, { progress, signal }: Control, max: number, run: (transfer: Transfer) => Promise<T>): Promise<T> {
    throwIfAborted(signal);
    const controller = new AbortController();
    let stopped: { readonly why: unknown } | undefined;
    const stop = (why: unknown): void => {
      stopped ??= { why };
      controller.abort();
    };
    const abort = () => stop(abortReason(signal!));
    const report = (done: number, size: number): void => {
      try {
        if (Math.max(done, size) > max) stop(new ParleyError("too_large", `${what} failed: the file has more than ${max} bytes`));
        else if (!stopped) progress?.(done, size);
      } catch (e) {
        stop(e); // the app's error must not reach the host
      }
    };
    signal?.addEventListener("abort", abort);
    this.#transfers.add(stop);
    try {
      const result = await run({ progress: report, signal: controller.signal });
      if (stopped) throw stopped.why;
      return result;
    } catch (e) {
      throw stopped ? stopped.why : exported(e);
    } finally {
      signal?.removeEventListener("abort", abort);
      this.#transfers.delete(stop);
    }
  }

  /** The encryption layer's transfers. They are ciphertext, and pass through a temporary file. */
  readonly http: Http = {
    put: (url, bytes, signal) =>
      this.scratch(async (temporary) => {
        const path = temporary();
        await this.call("writing a file", (files) => files.write(path, bytes));
        await this.upload(async () => ({ ticket: { media: "", url }, path, size: bytes.length, type: OPAQUE }), { signal });
      }),
    get: (url, max, signal) =>
      this.scratch(async (temporary) => {
        const path = temporary();
        try {
          const { status } = await this.download(url, path, max, { signal });
          if (status !== 200) return { status };
          const body = await this.call("reading a file", (files) => files.read(path));
          return body.length > max ? { status } : { status, body };
        } catch (e) {
          if ((e as ParleyError).code === "too_large") return { status: 200 };
          throw signal.aborted ? new ParleyError("network", "download failed: " + reasonOf(e), { cause: e }) : e;
        }
      }),
  };
}
