// Measures client CPU in an encrypted group, with the file store: npm run bench [-- MEMBERS]
//
// This process is one client, and all its threads count. A child process is a second client, and
// publishes the keys of the other devices. Each message is sent after the previous one was read.
import { fork } from "node:child_process";
import { once } from "node:events";
import WebSocket from "ws";
import { FileEncryptionStore } from "../src/encryption-node.js";
import { encryption } from "../src/encryption.js";
import { DEVICE_SCOPE, Mls } from "../src/encryption/mls.js";
import { Client } from "../src/index.js";
import { randomHex } from "../src/wire/bytes.js";
import { decodeServer, encodeRequest } from "../src/wire/codec.js";
import { wasm } from "./encrypted.js";
import { next, sleep, until, webSocket } from "./fake.js";
import { Parley } from "./parley.js";

const users = Array.from({ length: Number(process.argv[2] ?? 500) }, (_, i) => `u${i}`);
const count = 300;

async function tokenOf(address: string, user: string): Promise<string> {
  const response = await fetch(`http://${address}/v1/dev/token`, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify({ user }) });
  return ((await response.json()) as { token: string }).token;
}

async function publish(address: string, user: string): Promise<void> {
  const [mls, device] = [await Mls.create(wasm), randomHex(16)];
  mls.load(DEVICE_SCOPE, []);
  mls.createDevice(user, device);
  const ws = new WebSocket(`ws://${address}/ws?device=${device}`, ["parley.v1.proto", "parley.token." + await tokenOf(address, user)]);
  await once(ws, "message");
  ws.send(encodeRequest("proto", { id: 1, publishKeys: { serial: 1, lastResort: mls.keyPackages(1, true, Date.now())[0] } }));
  for (;;) {
    const reply = decodeServer((await once(ws, "message"))[0] as Uint8Array).find((m) => m.replyTo === 1);
    if (reply?.error) throw new Error(reply.error.message);
    if (reply) return ws.close();
  }
}

async function open(address: string, dir: string, user: string): Promise<Client> {
  const token = await tokenOf(address, user);
  const c = await Client.open({ url: `ws://${address}/ws`, token: () => token, webSocket, encryption: encryption({ wasm, store: new FileEncryptionStore(`${dir}/${user}`) }) });
  await until("online", () => c.connection.status === "online");
  return c;
}

const shows = (c: Client, text: string) => next(c, "messages", (e) => e.items.some((i) => i.type === "message" && i.text === text), 300_000);

/** The child: it sends the texts that it is given, and reports those that it reads. */
async function peer(address: string, dir: string): Promise<void> {
  process.once("disconnect", () => process.exit());
  const queue = [...users, ...users.slice(2)];
  await Promise.all(Array.from({ length: 8 }, async () => {
    for (let user = queue.pop(); user; user = queue.pop()) await publish(address, user);
  }));
  const c = await open(address, dir, "u1");
  process.on("message", ([id, text]: [string, string]) => void c.send(id, text));
  c.on("messages", (e) => e.items.forEach((i) => i.type === "message" && i.from === "u0" && i.text?.length === 100 && process.send!(i.text)));
  process.send!("ready");
}

async function measure(what: string, times: number, run: () => Promise<unknown>): Promise<void> {
  const start = process.cpuUsage();
  for (let i = 0; i < times; i++) await run();
  const { user, system } = process.cpuUsage(start);
  console.log(`${what}: ${((user + system) / 1000 / times).toFixed(2)} ms`);
}

async function main(): Promise<void> {
  const parley = await Parley.start();
  const child = fork(process.argv[1]!, [String(users.length), parley.address, parley.dir], { execArgv: [] });
  try {
    await once(child, "message");
    const c = await open(parley.address, parley.dir, "u0");
    const { id } = await c.createGroup("bench", users.slice(1), { encrypted: true });
    let serial = 0;
    const send = () => {
      const text = String(++serial).padEnd(100);
      return Promise.all([shows(c, text), once(child, "message"), c.send(id, text)]);
    };
    const read = () => {
      const text = String(++serial).padEnd(100);
      child.send([id, text]);
      return shows(c, text);
    };
    await c.send(id, "first"); // creates the group
    while (c.drafts(id).length > 0) await sleep(100);
    await read();
    await send();
    for (let round = 1; round <= 3; round++) {
      await measure(`send, round ${round}`, count, send);
      await measure(`read, round ${round}`, count, read);
    }
    await measure("remove a member and send", 1, () => c.removeMembers(id, users.slice(-1)).then(send));
    console.log(`${users.length} members, ${count} messages a round; the first round includes the JIT compiler's work`);
    await c.close();
  } finally {
    child.disconnect();
    await once(child, "exit");
    await parley.stop();
  }
}

await (process.send ? peer(process.argv[3]!, process.argv[4]!) : main());
