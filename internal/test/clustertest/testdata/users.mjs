// ROOMS=N node users.mjs URL TOKEN...
// Connects half of the users, and prints a line. When stdin ends, the others connect, and all send a message to each room.
import { createRequire } from "node:module";
import { text } from "node:stream/consumers";
import { setTimeout as sleep } from "node:timers/promises";
import { Client, MemoryStore } from "../../../../clients/js/dist/index.js";

const webSocket = createRequire(new URL("../../../../clients/js/", import.meta.url))("ws");
const [url, ...tokens] = process.argv.slice(2);

async function until(what, done) {
  for (const end = performance.now() + 300_000; !done(); await sleep(20)) {
    if (performance.now() > end) throw new Error(`timed out waiting for ${what}`);
  }
}

async function connect(token) {
  const client = await Client.open({ url, token: () => token, webSocket, store: new MemoryStore() });
  await until("the rooms", () => client.conversations().length === Number(process.env.ROOMS));
  return client;
}

async function send(client) {
  const rooms = client.conversations().map(({ id }) => id);
  await Promise.all(rooms.map((id) => client.send(id, "hello")));
  await until("the acknowledgements", () => rooms.flatMap((id) => client.drafts(id)).every(({ status }) => status === "sent"));
}

const clients = [];
let reconnects = 0;
for (const token of tokens.splice(tokens.length / 2)) {
  const client = await connect(token); // in turn, so that each server gets one
  await send(client);
  client.on("connection", ({ connection }) => (reconnects += Number(connection.status === "connecting")));
  clients.push(client);
}
console.log("ready");
await text(process.stdin);

const began = performance.now();
const slowest = (sends) => Promise.all(sends).then(() => (performance.now() - began) / 1000);
const [connected, connecting] = await Promise.all([slowest(clients.map(send)), slowest(tokens.map((token) => connect(token).then(send)))]);
process.stdout.write(JSON.stringify({ connected, connecting, reconnects }), () => process.exit());
