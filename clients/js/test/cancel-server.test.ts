// Drafts that wait, and cancels in a race with the send, against the real server. SEED repeats the choices of the seeded test.
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import WebSocket from "ws";
import { MemoryStore, StoreError, type Client, type ParleyError, type Store, type WebSocketConstructor } from "../src/index.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { sleep } from "./fake.js";
import { Parley, texts } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
before(async () => {
  parley = await Parley.start();
});
after(() => parley.stop());

test("a reply streams although a text before it waits for the connection", async () => {
  const reader = await parley.online("rita");
  await (await parley.online("bot")).close();
  const { id } = await reader.createDirect("bot");
  const bot = await parley.open("bot");
  await bot.send(id, "One moment");
  const reply = bot.streamReply(id);
  reply.append("Here");
  await until("the placeholder", () => reader.conversation(id)?.preview?.streaming === true);
  await reply.finish();
});

test("the wait of slow mode counts a reply in a thread, on every device and after a restart", async () => {
  const store = new MemoryStore();
  const [owner, member, other] = await Promise.all([parley.online("olga"), parley.online("max", { store }), parley.online("max")]);
  const { id } = await owner.createGroup("Slow", ["max"]);
  await owner.control(id, { slowMode: 3600 });
  await owner.send(id, "root");
  await until("the root", () => [member, other].every((c) => c.conversation(id)?.controls && c.conversation(id)?.preview?.text === "root"));
  const earliest = Date.now() + 3_599_000;
  await member.send(id, "reply", { thread: member.conversation(id)!.last, threadOnly: true });
  const waits = (c: Client) => Number(c.conversation(id)!.nextSendAt) > earliest;
  await until("the wait", () => waits(member) && waits(other));
  await member.close();
  assert.ok(waits(await parley.open("max", { store })));
  assert.equal(owner.conversation(id)!.nextSendAt, undefined);
  await owner.control(id, { slowMode: 1 });
  await until("a shorter wait", () => !waits(other));
});

/** A client whose network can lose either direction, and which can be killed before or after any write of its store. */
async function fragile(disk: MemoryStore, random: (n: number) => number) {
  const faults = { offline: false, loseRequests: false, loseReplies: false, killed: false };
  const sockets = new Set<WebSocket>();
  class Socket extends WebSocket {
    constructor(url: string, protocols: string[]) {
      if (faults.offline || faults.killed) throw new Error("no network");
      super(url, protocols);
      sockets.add(this);
    }

    override send(data: Uint8Array): void {
      if (!faults.loseRequests) super.send(data);
    }

    override emit(name: string, ...args: unknown[]): boolean {
      return (name === "message" && faults.loseReplies) || super.emit(name, ...args);
    }
  }
  async function survive(): Promise<void> {
    if (random(2)) await sleep(0);
    if (faults.killed) throw new StoreError("store_broken", "killed");
  }
  const store: Store = {
    load: () => disk.load(),
    messages: (...args) => disk.messages(...args),
    close: () => disk.close(),
    erase: () => disk.erase(),
    async apply(changes) {
      const copy = structuredClone(changes);
      await survive();
      const amended = await disk.apply(copy);
      await survive();
      return amended;
    },
  };
  function cut(): void {
    for (const socket of sockets) socket.terminate();
    sockets.clear();
    faults.loseReplies = faults.loseRequests = false;
  }
  return { faults, cut, client: await parley.open("ann", { store, webSocket: Socket as unknown as WebSocketConstructor }) };
}

function randomOf(seed: number): (n: number) => number {
  return (n) => {
    seed = (Math.imul(seed, 1664525) + 1013904223) >>> 0;
    return Math.floor((seed / 2 ** 32) * n);
  };
}

test("with kills and lost replies, no cancelled text is stored, and the others arrive once and in order", async (t) => {
  strictTest();
  const seed = Number(process.env.SEED ?? (process.env.LONG === "1" ? Date.now() % 1e9 : 1));
  t.diagnostic(`SEED=${seed}`);
  const [random, delays, disk] = [randomOf(seed), randomOf(seed + 1), new MemoryStore()];
  let ann = await fragile(disk, delays);
  await parley.online("bob");
  const { id } = await ann.client.createDirect("bob");
  const written: { id: string; text: string }[] = [];
  const cancelled = new Set<string>();
  const interrupted = new Set<string>();
  const cancels: Promise<unknown>[] = [];
  let tooLate = 0;

  function cancel(): void {
    const draft = written.filter((d) => !cancelled.has(d.id)).at(-1 - random(1 + random(3)));
    if (!draft) return;
    const failed = (e: ParleyError) => (e.code === "bad_request" ? tooLate++ : interrupted.add(draft.id));
    cancels.push(ann.client.discard(draft.id).then(() => cancelled.add(draft.id), failed));
  }
  async function send(): Promise<void> {
    const text = `text ${written.length}`;
    written.push({ text, id: (await ann.client.send(id, text)).id });
  }
  async function kill(): Promise<void> {
    ann.faults.killed = true;
    ann.cut();
    await Promise.all([ann.client.close(), ...cancels.splice(0)]);
    // After a kill during a cancel, the sender sees the outcome in the outbox.
    const { drafts } = await disk.load();
    for (const draft of interrupted) if (!drafts.some((d) => d.id === draft)) cancelled.add(draft);
    interrupted.clear();
    ann = await fragile(disk, delays);
  }
  async function connect(): Promise<void> {
    if (ann.faults.loseReplies || ann.faults.loseRequests) ann.cut();
    ann.faults.offline = false;
    await until("online", () => {
      if (ann.client.connection.status === "offline") ann.client.reconnect();
      return ann.client.connection.status === "online";
    });
  }
  function disconnect(): void {
    ann.faults.offline = true;
    ann.cut();
  }
  const lose = () => Object.assign(ann.faults, random(2) ? { loseReplies: true } : { loseRequests: true });
  const actions = [send, send, send, send, cancel, cancel, cancel, kill, connect, disconnect, lose, () => sleep(random(4))];
  const steps = process.env.LONG ? 2_500 : 200;
  for (let step = 1; step <= steps || (step < 2_500 && !(cancelled.size && tooLate)); step++) {
    await actions[random(actions.length)]!();
    if (step % 150) continue;
    await parley.end();
    await parley.run();
  }
  await kill();
  await eventually(() => ann.client.drafts(id), []);
  const expected = written.filter((d) => !cancelled.has(d.id)).map((d) => d.text);
  assert.deepEqual(await texts(await parley.online("bob"), id), expected);
  t.diagnostic(`${written.length} texts, ${cancelled.size} cancelled, ${tooLate} cancels too late`);
  assert.ok(cancelled.size > 0 && tooLate > 0, "both outcomes occurred");
});
