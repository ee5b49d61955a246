// Host, implemented by the operations of the native side.
import type { WebSocketLike } from "../api.js";
import type { Host, HostFiles, MlsInstance, Transfer } from "../host/host.js";
import type { SqlDatabase, SqlValue } from "../sqlite/driver.js";
import { ask, errorOf, side, type HostFault } from "./abi.js";

/** The last number given to a task, socket, database or MLS instance. */
let last = 0;

interface Task {
  readonly resolve: (value: never) => void;
  readonly reject: (error: unknown) => void;
  readonly progress: Transfer["progress"] | undefined;
}

const tasks = new Map<number, Task>();
const sockets = new Map<number, Socket>();

/** Starts work on another thread. An aborted transfer ends only once the native side has closed its file. */
export async function runTask<T = void>(
  request: { readonly op: string; readonly [field: string]: unknown },
  transfer?: Transfer,
): Promise<T> {
  const task = ++last;
  const abort = () => ask({ op: "abort", task });
  transfer?.signal.throwIfAborted();
  ask({ ...request, task });
  transfer?.signal.addEventListener("abort", abort);
  try {
    return await new Promise<T>((resolve, reject) => tasks.set(task, { resolve, reject, progress: transfer?.progress }));
  } finally {
    tasks.delete(task);
    transfer?.signal.removeEventListener("abort", abort);
  }
}

class Socket implements WebSocketLike {
  binaryType = "arraybuffer";
  readyState = 0;
  readonly bufferedAmount = 0;
  onopen = null;
  onerror = null;
  onmessage: ((event: { data: ArrayBuffer | string }) => void) | null = null;
  onclose: ((event: { code: number; reason: string }) => void) | null = null;
  readonly #socket = ++last;

  constructor(url: string, protocols: string[]) {
    ask({ op: "socketOpen", socket: this.#socket, url, protocols });
    sockets.set(this.#socket, this);
  }

  send(message: string | Uint8Array): void {
    if (this.readyState > 1) return;
    ask({ op: "socketSend", socket: this.#socket, ...(typeof message === "string" ? { text: message } : { data: side(message) }) });
  }

  close(code = 1000): void {
    if (this.readyState > 1) return;
    this.readyState = 2;
    ask({ op: "socketClose", socket: this.#socket, code });
  }
}

/** The handlers of the inputs that answer the host's operations. */
export const hostInputs = {
  done({ task, value, error }: { task: number; value: never; error?: HostFault }): void {
    if (error) tasks.get(task)?.reject(errorOf(error));
    else tasks.get(task)?.resolve(value);
  },
  moved({ task, done, size }: { task: number; done: number; size: number }): void {
    tasks.get(task)?.progress?.(done, Math.max(size, 0));
  },
  socketMessage({ socket, data, text }: { socket: number; data?: Uint8Array<ArrayBuffer>; text: string }): void {
    const s = sockets.get(socket);
    if (!s) return;
    s.readyState ||= 1;
    s.onmessage?.({ data: data?.buffer ?? text });
  },
  socketClosed({ socket, code, reason }: { socket: number; code: number; reason?: string }): void {
    const s = sockets.get(socket);
    if (!s) return;
    sockets.delete(socket);
    s.readyState = 3;
    s.onclose?.({ code, reason: reason ?? "" });
  },
};

const files: HostFiles = {
  makeDirectory: async (path) => ask({ op: "makeDirectory", path }),
  remove: async (path) => ask({ op: "remove", path }),
  rename: async (from, to) => ask({ op: "rename", from, to }),
  size: async (path) => ask({ op: "size", path }),
  read: async (path) => ask({ op: "read", path }),
  write: async (path, bytes) => ask({ op: "write", path, data: side(bytes) }),
  readAt: (path, offset, size) => runTask({ op: "readAt", path, offset, size }),
  writeAt: (path, offset, bytes) => runTask({ op: "writeAt", path, offset, data: side(bytes) }),
  copy: (from, to) => runTask({ op: "copy", from, to }),
  digest: (path) => runTask({ op: "digest", path }),
  encrypt: (from, to, key) => runTask({ op: "encrypt", from, to, key: side(key) }),
  decrypt: (from, to, key) => runTask({ op: "decrypt", from, to, key: side(key) }),
  upload: (url, path, contentType, transfer) => runTask({ op: "upload", url, path, contentType }, transfer),
  post: (url, token, text, path, transfer) => runTask({ op: "post", url, token, text, path }, transfer),
  download: (url, path, transfer, offset = 0) => runTask({ op: "download", url, path, offset }, transfer),
};

const request: NonNullable<HostFiles["request"]> = ({ headers, ...rest }, transfer) =>
  runTask({ op: "request", ...rest, headers: Object.entries(headers) }, transfer);

/** A native side without resumable transfers does not know the operation. */
function resumes(): boolean {
  try {
    return ask<boolean>({ op: "resumes" });
  } catch {
    return false;
  }
}

const bound = (params: readonly SqlValue[]): unknown[] => params.map((p) => (typeof p === "object" && p !== null ? side(p) : p));

async function openDatabase(path: string): Promise<SqlDatabase> {
  const db = ++last;
  ask({ op: "makeDirectory", path: path.slice(0, path.lastIndexOf("/")) || "/" });
  ask({ op: "sqlOpen", db, path });
  return {
    run: async (statements) => ask({ op: "sqlRun", db, statements: statements.map(({ sql, params }) => ({ sql, params: bound(params) })) }),
    query: async (sql, params) => ask<SqlValue[][] | undefined>({ op: "sqlQuery", db, sql, params: bound(params) }) ?? [],
    close: async () => ask({ op: "sqlClose", db }),
  };
}

async function deleteDatabase(path: string): Promise<void> {
  for (const suffix of ["-wal", "-shm", "-journal", ""]) ask({ op: "remove", path: path + suffix });
}

const random = (size: number): Uint8Array => ask({ op: "random", size });

function nativeMls(): MlsInstance {
  const mls = ++last;
  ask({ op: "mlsOpen", mls });
  return { call: (request) => ask({ op: "mlsCall", mls, data: side(request) }), close: () => ask({ op: "mlsClose", mls }) };
}

let module: WebAssembly.Module | undefined;

/** It compiles synchronously: JavaScriptCore's C API has no run loop to settle the promise of `WebAssembly.compile`. */
function wasmMls(): MlsInstance {
  module ??= new WebAssembly.Module(ask<Uint8Array<ArrayBuffer>>({ op: "mlsModule" }));
  const fill = (at: number, size: number) => new Uint8Array(memory.buffer).set(random(size), at >>> 0);
  const { memory, reserve, run } = new WebAssembly.Instance(module, { host: { random: fill } }).exports as {
    memory: WebAssembly.Memory;
    reserve: (size: number) => number;
    run: () => number;
  };
  return {
    call(request) {
      const to = reserve(request.length) >>> 0;
      new Uint8Array(memory.buffer).set(request, to);
      const at = run() >>> 0;
      return new Uint8Array(memory.buffer, at + 4, new DataView(memory.buffer).getUint32(at, true)).slice();
    },
    close() {},
  };
}

export function nativeHost(): Host {
  const kind = ask<string>({ op: "mlsKind" });
  const mls = kind === "native" ? nativeMls : kind === "wasm" && typeof WebAssembly === "object" ? wasmMls : undefined;
  return {
    webSocket: Socket,
    random,
    sha256: (bytes: Uint8Array) => ask<Uint8Array>({ op: "sha256", data: side(bytes) }),
    openDatabase,
    deleteDatabase,
    files: resumes() ? { ...files, request } : files,
    mls,
  };
}
