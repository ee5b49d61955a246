// The reference actor: the TypeScript SDK on the Node host, with SQLite.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { eraseClient, notificationOf, repairClient } from "../js/dist/host.js";
import { ParleyError } from "../js/dist/index.js";
import { host, openOnNode } from "../js/scenario/node-host.mjs";
import { createActor } from "./js-actor.mjs";
import { eachLine } from "./lines.mjs";

function memory() {
  setFlagsFromString("--expose-gc");
  runInNewContext("gc")();
  return { scriptHeap: process.memoryUsage().heapUsed };
}

const receive = createActor({
  open: openOnNode,
  write: (line) => process.stdout.write(`${line}\n`),
  toBase64: (bytes) => Buffer.from(bytes).toString("base64"),
  fromBase64: (text) => Buffer.from(text, "base64"),
  ParleyError,
  statics: {
    memory,
    notificationOf: (payload, texts) => notificationOf(JSON.parse(payload), texts),
    eraseDirectory: (directory) => eraseClient(host, { directory }),
    repairDirectory: (directory) => repairClient(host, { directory }),
  },
});
await eachLine(process.stdin, receive);
process.exit();
