// An actor for `Client.open` in Node, with messages in memory and keys in a `FileEncryptionStore`. It takes and returns
// attachments as bytes. Its argument is the directory of the SDK's modules, which may be those of any release.
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { createActor } from "./js-actor.mjs";
import { eachLine } from "./lines.mjs";

const sdk = process.argv[2];
const load = (name) => import(pathToFileURL(join(sdk, name)).href);
const webSocket = createRequire(new URL("../js/", import.meta.url))("ws");
const { Client, ParleyError } = await load("index.js");
let wasm;

async function encryptionIn(directory) {
  const [{ encryption }, { FileEncryptionStore }] = await Promise.all([load("encryption.js"), load("encryption-node.js")]);
  wasm ??= new WebAssembly.Module(readFileSync(join(sdk, "mls.wasm")));
  return encryption({ wasm, store: new FileEncryptionStore(directory) });
}

const receive = createActor({
  async open({ directory, encryption, ...options }) {
    return Client.open({ ...options, webSocket, encryption: encryption ? await encryptionIn(directory) : undefined });
  },
  write: (line) => process.stdout.write(`${line}\n`),
  toBase64: (bytes) => Buffer.from(bytes).toString("base64"),
  fromBase64: (text) => Buffer.from(text, "base64"),
  ParleyError,
  statics: { memory: () => ({}) },
});
await eachLine(process.stdin, receive);
process.exit();
