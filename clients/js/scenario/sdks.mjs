// The clients that scenarios can be played with. go.mjs and clients/conformance add those in other processes.
import { mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import WebSocket from "ws";
import { encryption } from "../dist/encryption.js";
import { Client, MemoryStore } from "../dist/index.js";
import { openOnNode } from "./node-host.mjs";
import { newDirectory } from "./stage.mjs";
import { patience, timeout } from "./wait.mjs";

let wasm;

/** The client with its stores in memory, and attachments as blobs. */
export const inMemory = {
  name: "memory",
  /** How many milliseconds an action or an expectation may take. */
  patience: timeout(30_000),
  newStore: () => new MemoryStore(),
  open(store, { encryption: encrypts, ...options }) {
    if (encrypts) wasm ??= new WebAssembly.Module(readFileSync(new URL("../dist/mls.wasm", import.meta.url)));
    return Client.open({ ...options, store, webSocket: WebSocket, ...(encrypts && { encryption: encryption({ wasm }) }) });
  },
  file: (_directory, content) => new Blob([content]),
  async download(client, id, media) {
    const response = await fetch(await client.url(id, media));
    if (!response.ok) throw new Error(`the download failed with HTTP ${response.status}`);
    return Buffer.from(await response.arrayBuffer());
  },
};

/** A client on a host, with its stores in SQLite, and attachments by path. */
export const onHost = {
  name: "SQLite",
  patience, // an expectation can wait for hundreds of sends, each of which waits for the disk
  newStore: newDirectory,
  open: (directory, options) => openOnNode({ ...options, directory }),
  file(directory, content) {
    const path = join(mkdtempSync(join(directory, "file-")), "content");
    writeFileSync(path, content);
    return { path };
  },
  download: async (client, id, media) => readFileSync((await client.download(id, media)).path),
};
