// The native side of docs/internals/bridge.md, for Node. It runs dist/parley-core.js in a context that has only the language's own globals.
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import * as fs from "node:fs";
import { DatabaseSync } from "node:sqlite";
import { createContext, runInContext, Script, type Context } from "node:vm";
import { WebSocket } from "ws";
import type { CallError, ClientState } from "../src/embedded/native-types.js";
import type { MlsInstance, Transfer } from "../src/host/host.js";
import { nodeHost } from "../src/host/node.js";
import type { SqlStatement } from "../src/sqlite/driver.js";

const dist = process.env.PARLEY_JS + "dist/";
const node = nodeHost({ webSocket: WebSocket as never, wasm: dist + "mls.wasm" });
const core = new Script(fs.readFileSync(dist + "parley-core.js", "utf8"), { filename: "parley-core.js" });
const pump = new Script("__parley.pump()");

/** The fields of all requests. */
interface Request extends SqlStatement {
  op: string;
  id: number;
  ms: number;
  size: number;
  offset: number;
  db: number;
  socket: number;
  task: number;
  mls: number;
  code: number;
  message: string;
  path: string;
  from: string;
  to: string;
  url: string;
  contentType: string;
  method: "HEAD" | "PATCH";
  headers: [string, string][];
  token: string;
  text?: string;
  protocols: string[];
  data: Uint8Array;
  key: Uint8Array;
  statements: SqlStatement[];
  value: unknown;
  error: CallError;
}

/** What the caller of a method sees. */
export interface Pending<T = unknown> {
  readonly result: Promise<T>;
  readonly items: T[];
  readonly progress: unknown[];
  more(): void;
  cancel(): void;
}

const faultOf = (e: Error & { code?: string; errcode?: number }) => ({
  message: e.message,
  code: e.code === "ENOENT" || e.code === "ENOSPC" ? e.code : undefined,
  resultCode: e.errcode,
});

export class ReferenceHost {
  state: ClientState | undefined;
  readonly log: string[] = [];
  /** Sees each value that is delivered. A fault that it throws is logged. */
  inspect: (op: string, method: string, value: unknown) => void = () => {};
  /** Tests replace operations to inject faults. */
  readonly ops: Record<string, (r: Request) => unknown>;
  readonly databases = new Map<number, DatabaseSync>();
  readonly sockets = new Map<number, WebSocket>();
  readonly instances = new Map<number, MlsInstance>();
  readonly #context: Context;
  readonly #queue: object[] = [];
  readonly #calls = new Map<
    number,
    Pick<Pending, "items" | "progress"> & { method: string; resolve(value: unknown): void; reject(error: CallError): void }
  >();
  readonly #transfers = new Map<number, AbortController>();
  #side: Buffer = Buffer.alloc(0);
  #wake: NodeJS.Timeout | undefined;
  #pumping: NodeJS.Immediate | undefined;
  #last = 0;
  #destroyed = false;

  /** `spare` are the MLS instances for the kind "native", which cannot be made synchronously here. */
  private constructor(token: () => string | Promise<string>, kind: string, spare: MlsInstance[]) {
    const { files } = node;
    const task = (work: (r: Request, transfer: Transfer) => unknown) => (r: Request) => {
      const abort = new AbortController();
      this.#transfers.set(r.task, abort);
      const transfer = {
        signal: abort.signal,
        progress: (done: number, size: number) => this.input({ type: "moved", task: r.task, done, size }),
      };
      void (async () => work(r, transfer))()
        .then(
          (value) => ({ value }),
          (e: Error) => ({ error: faultOf(e) }),
        )
        .then((outcome) => {
          this.#transfers.delete(r.task);
          this.input({ type: "done", task: r.task, ...outcome });
        });
    };
    const end = (id: number) => {
      const call = this.#calls.get(id);
      this.#calls.delete(id);
      return call;
    };
    this.ops = {
      next: () => this.#queue.shift(),
      wake: ({ ms }) => {
        clearTimeout(this.#wake);
        if (ms === 0) this.#schedule();
        else this.#wake = setTimeout(() => this.#schedule(), ms);
      },
      now: () => performance.now(),
      random: ({ size }) => randomBytes(size),
      sha256: ({ data }) => createHash("sha256").update(data).digest(),
      log: ({ message }) => void this.log.push(message),

      sqlOpen: ({ db, path }) => void this.databases.set(db, new DatabaseSync(path)),
      sqlRun: ({ db, statements }) => transact(this.databases.get(db)!, statements),
      sqlQuery: ({ db, sql, params }) =>
        this.databases
          .get(db)!
          .prepare(sql)
          .all(...params)
          .map((row) => Object.values(row)),
      sqlClose: ({ db }) => {
        this.databases.get(db)!.close();
        this.databases.delete(db);
      },

      makeDirectory: ({ path }) => void fs.mkdirSync(path, { recursive: true }),
      remove: ({ path }) => fs.rmSync(path, { recursive: true, force: true }),
      size: ({ path }) => fs.statSync(path).size,
      rename: ({ from, to }) => fs.renameSync(from, to),
      read: ({ path }) => fs.readFileSync(path),
      write: ({ path, data }) => fs.writeFileSync(path, data),

      socketOpen: ({ socket, url, protocols }) => {
        const ws = new WebSocket(url, protocols);
        this.sockets.set(socket, ws);
        ws.on("error", () => {});
        ws.on("message", (data: Buffer, binary) =>
          this.input({ type: "socketMessage", socket, ...(binary ? { data } : { text: String(data) }) }),
        );
        ws.on("close", (code, reason) => {
          this.sockets.delete(socket);
          this.input({ type: "socketClosed", socket, code, reason: String(reason) });
        });
      },
      socketSend: ({ socket, data, text }) => this.sockets.get(socket)?.send(text ?? data),
      socketClose: ({ socket, code }) => this.sockets.get(socket)?.close(code),

      mlsKind: () => kind,
      mlsModule: () => fs.readFileSync(dist + "mls.wasm"),
      mlsOpen: ({ mls }) => void this.instances.set(mls, spare.pop()!),
      mlsCall: ({ mls, data }) => this.instances.get(mls)!.call(data),
      mlsClose: ({ mls }) => void this.instances.delete(mls),

      token: task(token),
      readAt: task((r) => files.readAt!(r.path, r.offset, r.size)),
      writeAt: task((r) => files.writeAt!(r.path, r.offset, r.data)),
      copy: task((r) => files.copy!(r.from, r.to)),
      digest: task((r) => files.digest(r.path)),
      encrypt: task((r) => files.encrypt(r.from, r.to, r.key)),
      decrypt: task((r) => files.decrypt(r.from, r.to, r.key)),
      upload: task((r, transfer) => files.upload(r.url, r.path, r.contentType, transfer)),
      post: task(async (r, { signal }) => {
        const headers = { Authorization: `Bearer ${r.token}`, "Content-Type": "application/json" };
        const response = await fetch(r.url, { method: "POST", headers, body: r.text!, signal, redirect: "manual" });
        await files.write(r.path, new Uint8Array(await response.arrayBuffer()));
        return response.status;
      }),
      download: task((r, transfer) => files.download(r.url, r.path, transfer, r.offset)),
      resumes: () => true,
      request: task(({ url, method, headers, path, offset, size }, transfer) =>
        files.request!({ url, method, headers: Object.fromEntries(headers), path, offset, size }, transfer),
      ),
      abort: (r) => this.#transfers.get(r.task)?.abort(),

      result: ({ id, value }) => end(id)?.resolve(value),
      error: ({ id, error }) => end(id)?.reject(error),
      progress: ({ id, value }) => void this.#calls.get(id)?.progress.push(value),
      item: ({ id, value }) => void this.#calls.get(id)?.items.push(value),
      state: ({ value }) => void (this.state = value as ClientState),
    };
    this.#context = createContext(
      {
        __host: (json: string, bytes?: Int8Array) => this.#perform(json, bytes),
        __hostBytes: () => new Bytes(this.#side),
      },
      { microtaskMode: "afterEvaluate", codeGeneration: { strings: false } },
    );
    const Bytes = runInContext("Int8Array", this.#context) as Int8ArrayConstructor;
    runInContext(`delete globalThis.console; ${kind === "wasm" ? "" : "delete globalThis.WebAssembly"}`, this.#context);
    core.runInContext(this.#context);
  }

  static async create(token: () => string | Promise<string>, kind: "native" | "wasm" | "none" = "none"): Promise<ReferenceHost> {
    return new ReferenceHost(token, kind, kind === "native" ? [await node.mls!(), await node.mls!()] : []);
  }

  #perform(json: string, bytes?: Int8Array): string {
    const parts: Uint8Array[] = [];
    let size = 0;
    try {
      assert.match(json, /^[ -~]*$/);
      if (bytes) assert.equal(bytes.byteLength, bytes.buffer.byteLength);
      const request = JSON.parse(json, (_, v: { $b?: [number, number] } | null) =>
        v?.$b ? new Uint8Array(bytes!.buffer, ...v.$b).slice() : v,
      ) as Request;
      if (["result", "item", "progress", "state"].includes(request.op)) this.#inspect(request);
      const reply = JSON.stringify({ value: this.ops[request.op]!(request) }, function (this: Record<string, unknown>, key, v: unknown) {
        const raw = this[key];
        if (!(raw instanceof Uint8Array)) return v;
        parts.push(raw);
        return { $b: [(size += raw.length) - raw.length, raw.length] };
      });
      this.#side = Buffer.concat(parts);
      return reply;
    } catch (e) {
      if (e instanceof assert.AssertionError) this.log.push(e.message);
      return JSON.stringify({ error: faultOf(e as Error) });
    }
  }

  #inspect({ op, id, value }: Request): void {
    try {
      this.inspect(op, this.#calls.get(id)?.method ?? "", value);
    } catch (e) {
      this.log.push((e as Error).message);
    }
  }

  input(message: object): void {
    this.#queue.push(message);
    this.#schedule();
  }

  #schedule(): void {
    if (this.#destroyed) return;
    this.#pumping ??= setImmediate(() => {
      this.#pumping = undefined;
      pump.runInContext(this.#context);
    });
  }

  start<T>(method: string, ...args: unknown[]): Pending<T> {
    const id = ++this.#last;
    const [items, progress]: [T[], unknown[]] = [[], []];
    const result = new Promise<T>((resolve, reject) => this.#calls.set(id, { method, resolve, reject, items, progress }));
    this.input({ type: "call", id, method, args });
    return { result, items, progress, more: () => this.input({ type: "more", id }), cancel: () => this.input({ type: "cancel", id }) };
  }

  call<T>(method: string, ...args: unknown[]): Promise<T> {
    return this.start<T>(method, ...args).result;
  }

  destroy(): void {
    this.#destroyed = true;
    clearTimeout(this.#wake);
    clearImmediate(this.#pumping);
    for (const transfer of this.#transfers.values()) transfer.abort();
    for (const socket of this.sockets.values()) socket.terminate();
    for (const database of this.databases.values()) database.close();
    this.databases.clear();
  }
}

function transact(db: DatabaseSync, statements: readonly SqlStatement[]): void {
  db.exec("BEGIN IMMEDIATE");
  try {
    for (const { sql, params } of statements) db.prepare(sql).all(...params);
    db.exec("COMMIT");
  } catch (e) {
    try {
      db.exec("ROLLBACK");
    } catch {
      // SQLite rolls back by itself after some errors.
    }
    throw e;
  }
}
