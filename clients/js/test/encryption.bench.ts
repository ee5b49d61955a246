// Measures client CPU in an encrypted group, with the file store: npm run bench [-- MEMBERS]
//
// This process is one client, and all its threads count. A child process is a second client, and
// publishes the keys of the other devices. There are three loads:
//
//   with pauses      one message at a time; the process sleeps in between, and its CPU caches go cold
//   without pauses   each message is sent when the previous one is acknowledged
//   in bursts        100 messages at once, which share their reads, writes and syncs
//
// "new process" includes the JIT compiler's work. The other results are taken after a warm-up.
import { fork } from "node:child_process";
import { once } from "node:events";
import { setTimeout } from "node:timers/promises";
import WebSocket from "ws";
import { FileEncryptionStore } from "../src/encryption-node.js";
import { encryption } from "../src/encryption.js";
import { DEVICE_SCOPE, Mls } from "../src/encryption/mls.js";
import { Client } from "../src/index.js";
import { randomHex } from "../src/wire/bytes.js";
import { decodeServer, encodeRequest } from "../src/wire/codec.js";
import { wasm } from "./encrypted.js";
import { webSocket } from "./fake.js";
import { benchLink } from "./link.bench.js";
import { Parley } from "./parley.js";
import { until } from "./wait.js";

const users = Array.from({ length: Number(process.argv[2] ?? 500) }, (_, i) => `u${i}`);
/** In milliseconds. The server combines pushes to a large group that are less than 20 ms apart. */
const idle = 22;
const burst = 100;
/** How many messages go in each direction before V8 has compiled most of their code. */
const warmUp = 3000;

async function tokenOf(address: string, user: string): Promise<string> {
  const response = await fetch(`http://${address}/v1/dev/token`, {
    method: "POST",
    headers: { "Content-Type": "application/json" },
    body: JSON.stringify({ user }),
  });
  return ((await response.json()) as { token: string }).token;
}

async function publish(address: string, user: string): Promise<void> {
  const [mls, device] = [await Mls.create(wasm), randomHex(16)];
  mls.load(DEVICE_SCOPE, []);
  mls.createDevice(user, device);
  const ws = new WebSocket(`ws://${address}/ws?device=${device}`, ["parley.v1.proto", "parley.token." + (await tokenOf(address, user))]);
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
  const c = await Client.open({
    url: `ws://${address}/ws`,
    token: () => token,
    webSocket,
    encryption: encryption({ wasm, store: new FileEncryptionStore(`${dir}/${user}`) }),
  });
  await until("online", () => c.connection.status === "online");
  return c;
}

type Order = { read: number } | { id: string; from: number; to: number; pause: number };

const textOf = (serial: number): string => String(serial).padEnd(100);

/** Returns a function that waits until a client shows the text with a serial number. Texts must come in order. */
function watch(c: Client): (serial: number) => Promise<void> {
  let shown = 0;
  let wake = () => {};
  c.on("messages", ({ items }) => {
    for (const i of items) {
      if (i.type !== "message" || i.kind === "system") continue;
      if (i.text !== textOf(++shown)) throw new Error(`expected text ${shown}, got ${i.text ?? i.unreadable}`);
    }
    wake();
  });
  return async (serial) => {
    while (shown < serial) await new Promise<void>((resolve) => (wake = resolve));
  };
}

/** The child. It sends the texts that it is told to, and reports when it has read a text. */
async function peer(address: string, dir: string): Promise<void> {
  process.once("disconnect", () => process.exit());
  const queue = [...users, ...users.slice(2)];
  await Promise.all(
    Array.from({ length: 8 }, async () => {
      for (let user = queue.pop(); user; user = queue.pop()) await publish(address, user);
    }),
  );
  const c = await open(address, dir, "u1");
  const shows = watch(c);
  const follow = async (order: Order) => {
    if ("read" in order) return shows(order.read).then(() => process.send!("read"));
    for (let serial = order.from; serial <= order.to; serial++) {
      await c.send(order.id, textOf(serial));
      if (order.pause) await Promise.all([shows(serial), setTimeout(order.pause)]);
    }
  };
  process.on("message", (order: Order) => void follow(order));
  process.send!("ready");
}

async function measure(what: string, times: number, run: (times: number) => Promise<unknown>): Promise<void> {
  const start = process.cpuUsage();
  await run(times);
  const { user, system } = process.cpuUsage(start);
  console.log(`${what}: ${((user + system) / 1000 / times).toFixed(2)} ms`);
}

async function main(): Promise<void> {
  const parley = await Parley.start();
  const child = fork(process.argv[1]!, [String(users.length), parley.address, parley.dir], { execArgv: [] });
  child.once("exit", (code) => code && process.exit(code));
  try {
    await once(child, "message");
    const c = await open(parley.address, parley.dir, "u0");
    const shows = watch(c);
    let serial = 0;
    const peerHasRead = () => (child.send({ read: serial }), once(child, "message"));
    const send = async (id: string, n: number, pause = 0) => {
      for (let i = 0; i < n; i++) {
        await c.send(id, textOf(++serial));
        await shows(serial);
        if (pause) await setTimeout(pause);
      }
    };
    const read = (id: string, n: number, pause = 0) => (child.send({ id, from: serial + 1, to: (serial += n), pause }), shows(serial));
    const sendBursts = async (id: string, n: number) => {
      for (let i = 0; i < n; i += burst) {
        await Promise.all(Array.from({ length: burst }, () => c.send(id, textOf(++serial))));
        await shows(serial);
      }
    };
    const readBursts = async (id: string, n: number) => {
      for (let i = 0; i < n; i += burst) await read(id, burst);
    };
    const withPauses = async (what: string, id: string) => {
      await measure(`${what}, send with pauses`, 200, (n) => send(id, n, idle));
      await peerHasRead();
      await measure(`${what}, read with pauses`, 200, (n) => read(id, n, idle));
    };
    const allLoads = async (what: string, id: string) => {
      await withPauses(what, id);
      await measure(`${what}, send without pauses`, 300, (n) => send(id, n));
      await measure(`${what}, send in bursts`, 1000, (n) => sendBursts(id, n)); // includes one key rotation
      await peerHasRead();
      await measure(`${what}, read in bursts`, 1000, (n) => readBursts(id, n));
    };

    const { id } = await c.createGroup("encrypted", users.slice(1), { encrypted: true });
    await send(id, 1); // creates the group
    await peerHasRead();
    await read(id, 1);
    await withPauses("new process", id);
    await send(id, warmUp);
    await peerHasRead();
    await readBursts(id, warmUp);
    await measure("remove a member and send", 1, (n) => c.removeMembers(id, users.slice(-1)).then(() => send(id, n)));
    await peerHasRead();
    await allLoads("encrypted", id);
    const plain = await c.createGroup("unencrypted", users.slice(1));
    await send(plain.id, 1);
    await allLoads("unencrypted", plain.id);
    await c.close();
  } finally {
    child.disconnect();
    await once(child, "exit");
    await parley.stop();
  }
}

await (process.send ? peer(process.argv[3]!, process.argv[4]!) : process.argv[2] === "link" ? benchLink(Number(process.argv[3])) : main());
