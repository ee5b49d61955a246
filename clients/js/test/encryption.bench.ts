// Measures client CPU in an encrypted group, with the file store: npm run bench [-- MEMBERS]
//
// Two devices are full clients. The others only publish keys. The server is another process.
import { once } from "node:events";
import WebSocket from "ws";
import { FileEncryptionStore } from "../src/encryption-node.js";
import { encryption } from "../src/encryption.js";
import { DEVICE_SCOPE, Mls } from "../src/encryption/mls.js";
import { MemoryStore, type Client } from "../src/index.js";
import { randomHex } from "../src/wire/bytes.js";
import { decodeServer, encodeRequest } from "../src/wire/codec.js";
import { wasm } from "./encrypted.js";
import { next, webSocket } from "./fake.js";
import { Parley } from "./parley.js";

const users = Array.from({ length: Number(process.argv[2] ?? 500) }, (_, i) => `u${i}`);
const count = 300;
const parley = await Parley.start();

async function publish(user: string, token: string): Promise<void> {
  const [mls, device] = [await Mls.create(wasm), randomHex(16)];
  mls.load(DEVICE_SCOPE, []);
  mls.createDevice(user, device);
  const ws = new WebSocket(`${parley.url}?device=${device}`, ["parley.v1.proto", "parley.token." + token]);
  await once(ws, "message");
  ws.send(encodeRequest("proto", { id: 1, publishKeys: { serial: 1, lastResort: mls.keyPackages(1, true, Date.now())[0] } }));
  for (;;) {
    const reply = decodeServer((await once(ws, "message"))[0] as Uint8Array).find((m) => m.replyTo === 1);
    if (reply?.error) throw new Error(reply.error.message);
    if (reply) return ws.close();
  }
}

function client(user: string): () => Promise<Client> {
  const store = new MemoryStore();
  return () => parley.online(user, { store, webSocket, encryption: encryption({ wasm, store: new FileEncryptionStore(`${parley.dir}/${user}`) }) });
}

async function cpu(run: () => Promise<unknown>): Promise<number> {
  const start = process.cpuUsage();
  await run();
  const { user, system } = process.cpuUsage(start);
  return (user + system) / 1000;
}

const report = (what: string, ms: number) => console.log(`${what}: ${ms.toFixed(2)} ms`);

try {
  const queue = [...users];
  await Promise.all(Array.from({ length: 8 }, async () => {
    for (let user = queue.pop(); user; user = queue.pop()) {
      const response = await fetch(`http://${parley.address}/v1/dev/token`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ user }) });
      const { token } = (await response.json()) as { token: string };
      for (let i = user === "u0" || user === "u1" ? 1 : 0; i < 2; i++) await publish(user, token);
    }
  }));
  const openReader = client("u1");
  let reader = await openReader();
  const sender = await client("u0")();
  const { id } = await sender.createGroup("bench", users.slice(1), { encrypted: true });
  let serial = 0;
  const send = async (...readers: Client[]) => {
    const text = String(++serial).padEnd(100);
    const received = [sender, ...readers].map((c) => next(c, "messages", (e) => e.items.some((i) => i.type === "message" && i.text === text), 300_000));
    await Promise.all([sender.send(id, text), ...received]);
  };
  const repeat = (...readers: Client[]) => async () => {
    for (let i = 0; i < count; i++) await send(...readers);
  };
  await send(reader);
  await repeat(reader)(); // warms up the compilers
  const both = await cpu(repeat(reader)) / count;
  await reader.close();
  const sending = await cpu(repeat()) / count;
  report("send, one at a time", sending);
  report("read, one at a time (both clients, less sending)", both - sending);
  report("remove a member and send", await cpu(() => sender.removeMembers(id, users.slice(-1)).then(() => send())));
  reader = await openReader();
  await send(reader);
  console.log(`${users.length} members, epoch ${(await reader.encryption.status(id)).epoch}`);
} finally {
  await parley.stop();
}
