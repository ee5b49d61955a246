// @parleychat/client/host/node: the host for Node. It is also the model for other hosts. See docs/sdk/phones.md.
/// <reference types="node" />
import { createCipheriv, createDecipheriv, createHash, randomBytes, randomFillSync } from "node:crypto";
import { createReadStream, createWriteStream } from "node:fs";
import { mkdir, open, readFile, rename, rm, stat, writeFile, type FileHandle } from "node:fs/promises";
import { request as httpRequest, type IncomingMessage, type RequestOptions } from "node:http";
import { request as httpsRequest } from "node:https";
import { dirname } from "node:path";
import { Readable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { finished, pipeline } from "node:stream/promises";
import type { WebSocketConstructor } from "../api.js";
import { ParleyError } from "../index.js";
import { nodeSqlite, type SqliteClass } from "../sqlite-node.js";
import type { Host, HostFiles, HostRequest, MlsInstance, Transfer } from "./host.js";

/** Options of `nodeHost`. */
export interface NodeHostOptions {
  /** Default: `globalThis.WebSocket`. */
  readonly webSocket?: WebSocketConstructor | undefined;
  /** Default: `node:sqlite`. The class of `better-sqlite3` also works. */
  readonly database?: SqliteClass | undefined;
  /** The path of `mls.wasm`. Default: the file in this package. */
  readonly wasm?: string | undefined;
}

const nonce = new Uint8Array(12);
const tagSize = 16;
const redirectsMax = 5;
const privately = { mode: 0o600 };

/** Returns the host to pass to `openClient`. */
export function nodeHost(options: NodeHostOptions = {}): Host {
  const webSocket = options.webSocket ?? (globalThis as { WebSocket?: WebSocketConstructor }).WebSocket;
  if (!webSocket) throw new ParleyError("bad_request", "the webSocket option is required");
  let module: WebAssembly.Module | undefined;
  return {
    ...nodeSqlite(options.database),
    webSocket,
    random: (size) => new Uint8Array(randomBytes(size)),
    sha256: (bytes) => new Uint8Array(createHash("sha256").update(bytes).digest()),
    files,
    mls: async () =>
      instanceOf((module ??= await WebAssembly.compile(await readFile(options.wasm ?? new URL("./mls.wasm", import.meta.url))))),
  };
}

async function instanceOf(module: WebAssembly.Module): Promise<MlsInstance> {
  const view = (at: number, size: number) => new Uint8Array(exports.memory.buffer, at >>> 0, size);
  const instance = await WebAssembly.instantiate(module, {
    host: { random: (at: number, size: number) => void randomFillSync(view(at, size)) },
  });
  const exports = instance.exports as { memory: WebAssembly.Memory; reserve(size: number): number; run(): number };
  return {
    call(request) {
      view(exports.reserve(request.length), request.length).set(request);
      const at = exports.run() >>> 0;
      return view(at + 4, new DataView(exports.memory.buffer).getUint32(at, true)).slice();
    },
    close() {},
  };
}

const files: HostFiles = {
  makeDirectory: async (path) => void (await mkdir(path, { recursive: true, mode: 0o700 })),
  remove: (path) => rm(path, { recursive: true, force: true }),
  async rename(from, to) {
    await sync(from, "r+");
    await rename(from, to);
    if (process.platform !== "win32") await sync(dirname(to), "r");
  },
  copy: (from, to) => pipeline(createReadStream(from), createWriteStream(to, privately)),
  size: async (path) => (await stat(path)).size,
  read: async (path) => new Uint8Array(await readFile(path)),
  write: (path, bytes) => writeFile(path, bytes, privately),
  readAt: (path, start, size) => buffer(createReadStream(path, { start, end: start + size - 1 })),
  writeAt: (path, start, bytes) => pipeline([bytes], createWriteStream(path, { flags: "r+", start })),

  async digest(path) {
    const hash = createHash("sha256");
    let size = 0;
    for await (const chunk of createReadStream(path) as AsyncIterable<Buffer>) {
      hash.update(chunk);
      size += chunk.length;
    }
    return { size, sha256: new Uint8Array(hash.digest()) };
  },

  async encrypt(from, to, key) {
    const cipher = createCipheriv("aes-256-gcm", key, nonce);
    await pipeline(
      createReadStream(from),
      async function* (chunks: AsyncIterable<Buffer>) {
        for await (const chunk of chunks) yield cipher.update(chunk);
        yield Buffer.concat([cipher.final(), cipher.getAuthTag()]);
      },
      createWriteStream(to, privately),
    );
  },

  async decrypt(from, to, key) {
    const file = await open(from);
    try {
      const size = (await file.stat()).size - tagSize;
      if (size < 0) return false;
      const decipher = createDecipheriv("aes-256-gcm", key, nonce, { authTagLength: tagSize });
      decipher.setAuthTag((await file.read(Buffer.alloc(tagSize), 0, tagSize, size)).buffer);
      await pipeline(
        async function* () {
          if (size > 0)
            for await (const chunk of createReadStream(from, { end: size - 1 }) as AsyncIterable<Buffer>) yield decipher.update(chunk);
        },
        createWriteStream(to, privately),
      );
      try {
        decipher.final();
        return true;
      } catch {
        return false;
      }
    } finally {
      await file.close();
    }
  },

  async upload(url, path, type, transfer) {
    const { size } = await stat(path);
    return (await exchange({ url, method: "PUT", headers: { "Content-Type": type }, path, offset: 0, size }, transfer)).status;
  },

  request: exchange,

  async download(url, path, { progress, signal }, from = 0) {
    for (let redirects = 0; ; redirects++) {
      const { request, response } = send(url, { signal, headers: from ? { Range: `bytes=${from}-` } : {} });
      request.end();
      const body = await response;
      const { statusCode: status = 0, headers } = body;
      if (status === 200 || status === 206) await save(body, path, status === 206 ? from : 0, progress);
      else request.destroy();
      if (status < 300 || status >= 400 || !headers.location || redirects === redirectsMax)
        return { status, type: headers["content-type"] ?? "" };
      url = new URL(headers.location, url).href;
    }
  },
};

async function exchange(
  { url, method, headers, path, offset, size }: Omit<HostRequest, "method"> & { readonly method: string },
  { progress, signal }: Transfer,
): Promise<{ status: number; type: string; offset: string }> {
  const { request, response } = send(url, { method, headers: size ? { ...headers, "Content-Length": size } : headers, signal });
  const body = size ? createReadStream(path, { start: offset, end: offset + size - 1 }) : Readable.from([]);
  const sent = pipeline(body, counted(size, progress), request);
  try {
    // A refusal can arrive before the whole file is sent.
    const answer = await Promise.race([response, sent.then(() => response)]);
    const { "content-type": type = "", "upload-offset": reached = "" } = answer.headers;
    if (answer.complete && request.writableFinished) await finished(answer.resume()); // frees the connection for the next piece
    return { status: answer.statusCode!, type, offset: String(reached) };
  } finally {
    request.destroy();
  }
}

/** Writes each chunk before it reads the next, so that a failure loses none. */
async function save(body: IncomingMessage, path: string, from: number, progress: Transfer["progress"]): Promise<void> {
  const length = Number(body.headers["content-length"]) || 0;
  let file: FileHandle | undefined;
  try {
    body.on("error", () => {}); // the loop reports it
    file = await open(path, from ? "a" : "w", privately.mode);
    let done = from;
    for await (const chunk of body as AsyncIterable<Buffer>) {
      progress((done += chunk.length), length && from + length);
      await file.appendFile(chunk);
    }
  } finally {
    body.destroy();
    await file?.close();
  }
}

async function sync(path: string, flags: string): Promise<void> {
  const file = await open(path, flags);
  await file.sync().finally(() => file.close());
}

function send(url: string, options: RequestOptions): { request: ReturnType<typeof httpRequest>; response: Promise<IncomingMessage> } {
  const request = (/^https:/i.test(url) ? httpsRequest : httpRequest)(url, options);
  return { request, response: new Promise((resolve, reject) => request.on("response", resolve).on("error", reject)) };
}

const counted = (size: number, progress: Transfer["progress"]) =>
  async function* (chunks: AsyncIterable<Buffer>): AsyncGenerator<Buffer> {
    let done = 0;
    for await (const chunk of chunks) {
      progress((done += chunk.length), size);
      yield chunk;
    }
  };
