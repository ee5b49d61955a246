// What a phone's native code does, done by Node for the Hermes VM.
import { createCipheriv, createDecipheriv, createHash, randomBytes } from "node:crypto";
import fs from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { buildPipe, openPipe } from "../../../mls/test/pipe.mjs";

const require = createRequire(new URL("../../../js/", import.meta.url));
const { WebSocket } = require("ws");

/** `post(target, value)` queues an event for the listener that the VM has under that number. */
export function createNatives(post) {
  const held = new Map();
  let mlsProgram;
  const take = (id) => {
    const value = held.get(id);
    held.delete(id);
    return value;
  };

  const sockets = {
    socketOpen(id, url, protocols) {
      const socket = new WebSocket(url, protocols, { origin: new URL(url.replace(/^ws/, "http")).origin }); // as React Native does
      held.set(id, socket);
      socket.on("open", () => post(id, { type: "open", protocol: socket.protocol }));
      socket.on("message", (data, binary) => post(id, { type: "message", data: binary ? data : String(data) }));
      socket.on("error", () => post(id, { type: "error" }));
      socket.on("close", (code, reason) => post(id, { type: "close", code, reason: String(reason) }, held.delete(id)));
    },
    socketSend: (id, data) => held.get(id)?.send(data),
    socketClose: (id, code, reason) => held.get(id)?.close(code, reason),
  };

  const sql = {
    sqlOpen(id, path) {
      fs.mkdirSync(dirname(path), { recursive: true });
      held.set(id, new DatabaseSync(path));
    },
    sqlExec: (id, text) => held.get(id).exec(text),
    sqlClose: (id) => take(id).close(),
    sqlPrepare(id, database, text) {
      const statement = held.get(database).prepare(text);
      statement.setReturnArrays(true);
      held.set(id, statement);
    },
    sqlRun: (id, params) => held.get(id).all(...params),
    sqlFinalize: (id) => void take(id),
  };

  const files = {
    kind(path) {
      const stat = fs.statSync(path, { throwIfNoEntry: false });
      return { file: !!stat?.isFile(), directory: !!stat?.isDirectory(), size: stat?.size ?? 0 };
    },
    list: (path) => fs.readdirSync(path, { recursive: true }).sort(),
    mkdir: (path) => void fs.mkdirSync(path, { recursive: true }),
    remove: (path) => fs.rmSync(path, { recursive: true }),
    rename: (from, to) => fs.renameSync(from, to),
    copy: (from, to) => fs.copyFileSync(from, to),
    read: (path) => fs.readFileSync(path),
    write: (path, bytes) => fs.writeFileSync(path, bytes),
    readAt: (path, offset, size) => fs.readFileSync(path).subarray(offset, offset + size),
    writeAt(path, bytes, offset) {
      const descriptor = fs.openSync(path, "r+");
      fs.writeSync(descriptor, bytes, 0, bytes.length, offset);
      fs.closeSync(descriptor);
    },
    append: (path, bytes) => fs.appendFileSync(path, bytes),
  };

  const transfers = {
    async request(id, url, { method, headers }, path, bytes) {
      const stop = new AbortController();
      held.set(id, { stop });
      const response = await fetch(url, { method, headers, signal: stop.signal, body: path ? fs.readFileSync(path) : bytes });
      if (held.has(id)) held.get(id).reader = response.body?.getReader();
      return { status: response.status, headers: Object.fromEntries(response.headers) };
    },
    responsePart: async (id) => (await held.get(id).reader?.read())?.value,
    requestEnd: (id) => take(id)?.stop.abort(),
  };

  const cryptography = {
    random: (size) => randomBytes(size),
    sha256: (bytes) => createHash("sha256").update(bytes).digest(),
    seal(key, nonce, bytes) {
      const cipher = createCipheriv("aes-256-gcm", key, Buffer.from(nonce, "base64"));
      return Buffer.concat([cipher.update(bytes), cipher.final(), cipher.getAuthTag()]);
    },
    unseal(key, nonce, bytes) {
      const cipher = createDecipheriv("aes-256-gcm", key, nonce).setAuthTag(bytes.subarray(-16));
      return Buffer.concat([cipher.update(bytes.subarray(0, -16)), cipher.final()]);
    },
    mlsOpen(id) {
      mlsProgram ??= buildPipe();
      held.set(id, openPipe(mlsProgram));
    },
    mlsCall: (id, request) => held.get(id).call(request),
    mlsClose: (id) => take(id).close(),
  };

  return { ...sockets, ...sql, ...files, ...transfers, ...cryptography };
}
