// Frozen servers, slow links and overload, in simulated time.
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { Client, MemoryStore, type WebSocketConstructor } from "../src/index.js";
import { decode, encode, join, type Init } from "../src/wire/codec.js";
import type * as wire from "../src/wire/schema.js";
import { fakeClock } from "./fake-clock.js";
import { next, pageOf, refuse, room, sent, state, tokenOf } from "./fake.js";

const minute = 60_000;
/** 50 kbit/s, in bytes per millisecond. */
const slow = 6.25;

/** The servers behind a balancer, and the link to them. */
class Network {
  readonly sockets: Socket[] = [];
  rate = Infinity;
  /** How many of the next connections reach a frozen server. */
  frozenDials = 0;
  loginDelay = 0;
  replyDelay = 0;
  probeDelay = 0;
  requests = 0;
  /** The number of messages in each of four conversations, and their size. */
  last = 0;
  size = 1;
  #seq = 0;

  get socket(): Socket {
    return this.sockets.at(-1)!;
  }

  replyTo({ send, sync, history, acknowledge }: wire.Request): Init<wire.ServerMessage> {
    const { last } = this;
    if (send) return sent(++this.#seq);
    if (history) return pageOf(history.from || 1, last, last, { n: history.conversation[15]!, text: "x".repeat(this.size) });
    if (acknowledge) return acknowledge.marks.length > 0 ? { done: {} } : refuse(2000);
    if (!sync) return { devices: {}, profiles: {}, presences: {} };
    const states = [1, 2, 3, 4].map((n) => state({ n, last, ordinal: last, version: last + 1 }));
    return { syncPage: { states, cursor: new Uint8Array([1]), incarnation: 1n } };
  }
}

/** Like a browser's WebSocket, it shows only whole messages. Like the server, it batches the replies that are ready together. */
class Socket {
  frozen: boolean;
  onmessage: ((e: { data: ArrayBuffer }) => void) | null = null;
  readonly #busyUntil = { up: 0, down: 0 };
  readonly #heartbeat = setInterval(() => this.say({ check: {} }), 30_000);

  constructor(readonly net: Network) {
    net.sockets.push(this);
    this.frozen = net.frozenDials > 0;
    if (this.frozen) net.frozenDials--;
    const welcome = { user: "ann", stream: 7n, incarnation: 1n, heartbeatMs: 30_000, bodyMax: 61_440, frameMax: 65_536 };
    setTimeout(() => this.say({ welcome }), net.loginDelay);
  }

  #carry(way: "up" | "down", size: number, arrive: () => void): void {
    this.#busyUntil[way] = Math.max(this.#busyUntil[way], performance.now()) + size / this.net.rate;
    setTimeout(() => this.frozen || arrive(), this.#busyUntil[way] - performance.now() + 50);
  }

  say(...messages: Init<wire.ServerMessage>[]): void {
    const parts = messages.map((m) => encode("proto", "ServerMessage", m));
    const data = new Uint8Array(join("proto", parts) as Uint8Array).buffer;
    if (parts.length > 0) this.#carry("down", data.byteLength, () => this.onmessage?.({ data }));
  }

  send(data: Uint8Array): void {
    const { net } = this;
    const requests = decode("Request", data);
    net.requests += requests.length;
    const delay = requests[0]!.acknowledge?.marks.length === 0 ? net.probeDelay : net.replyDelay;
    const reply = () => this.frozen || this.say(...requests.filter((r) => r.id).map((r) => ({ ...net.replyTo(r), replyTo: r.id })));
    this.#carry("up", data.length, () => setTimeout(reply, delay));
  }

  close(): void {
    this.frozen = true;
    clearInterval(this.#heartbeat);
  }
}

async function connect(t: TestContext, settings: Partial<Network> = {}) {
  const [clock, net] = [fakeClock(t), Object.assign(new Network(), settings)];
  const webSocket = Socket.bind(null, net) as unknown as WebSocketConstructor;
  const opening = Client.open({ url: "ws://parley.test/ws", token: () => tokenOf("ann"), webSocket, store: new MemoryStore() });
  const c = await clock.within(1_000, opening);
  await clock.run(1_000);
  const send = async (size = 1) => {
    await c.send(room(), "x".repeat(size));
    while (c.drafts(room()).some((d) => d.status !== "sent")) await new Promise((resolve) => setTimeout(resolve, 250));
  };
  const online = () => next(c, "connection", (e) => e.connection.status === "online", 60 * minute);
  return { clock, net, c, send, online };
}

type World = Awaited<ReturnType<typeof connect>>;

const waits: Record<string, (w: World) => Promise<unknown>> = {
  "a message": (w) => w.send(),
  "the largest message": (w) => w.send(60_000),
  "a call": (w) => w.c.devices(),
  "a message that others follow": (w) => {
    for (let i = 1; i < 13; i++) setTimeout(() => void w.c.send(room(2), "more"), i * 1_000);
    return w.send();
  },
  "a sync": (w) => {
    w.net.socket.onmessage!({ data: new Uint8Array(encode("proto", "ServerMessage", { check: { pushes: 1 } })).buffer });
    return w.online();
  },
  "a return to the foreground": (w) => {
    w.c.reconnect();
    return w.online();
  },
};
for (const [name, wait] of Object.entries(waits)) {
  test(`${name} waits at most 15 s for a frozen server`, async (t) => {
    const w = await connect(t);
    w.net.socket.frozen = true;
    await w.clock.within(15_000, wait(w));
    assert.equal(w.net.sockets.length, 2);
  });
}

test("a handshake with a frozen server is repeated, at the start and after a freeze", async (t) => {
  const { clock, net, send, online } = await connect(t, { frozenDials: 1 });
  await clock.within(7_000, online());
  net.socket.frozen = true;
  net.frozenDials = 1;
  await clock.within(15_000, send());
});

test("an idle client sends nothing, and a prompt reply needs no probe", async (t) => {
  const { clock, net, c } = await connect(t);
  const before = net.requests;
  await clock.within(1_000, c.devices());
  await clock.run(10 * minute);
  assert.deepEqual([net.requests - before, net.sockets.length], [1, 1]);
});

test("a suspended process does not blame the server", async (t) => {
  const { clock, net, c } = await connect(t);
  const call = c.devices();
  await clock.run(10);
  clock.suspend(20_000);
  await clock.within(1_000, call);
  assert.equal(net.sockets.length, 1);
});

/** Has the client find two new messages in each conversation, and read them. */
async function catchUp({ net, c }: World): Promise<void> {
  net.last += 2;
  net.socket.say({ check: { pushes: 1 } });
  const has = (n: number) => c.conversation(room(n))?.preview?.seq === net.last;
  while (![1, 2, 3, 4].every(has)) await new Promise((resolve) => setTimeout(resolve, 1_000));
}

const delays: [name: string, settings: Partial<Network>, work: (w: World) => Promise<unknown>, reconnects: number][] = [
  ["large messages on a slow link", { rate: slow }, (w) => Promise.all([w.send(60_000), w.send(60_000), w.send(60_000)]), 0],
  ["large pages on a slow link", { rate: slow, size: 60_000 }, catchUp, 2],
  ["a gateway that holds requests during a failover", { replyDelay: 5_500, probeDelay: 5_500 }, (w) => w.send(), 0],
  ["an overloaded server that answers probes", { replyDelay: 40_000 }, (w) => w.send(), 0],
  ["an overloaded server that delays everything", { replyDelay: 20_000, probeDelay: 20_000, loginDelay: 4_000 }, (w) => w.send(), 2],
  ["an overloaded server with slow handshakes", { replyDelay: 10_000, probeDelay: 10_000, loginDelay: 10_000 }, (w) => w.send(), 2],
];
for (const [name, settings, work, reconnects] of delays) {
  test(`no loop of reconnects: ${name}`, async (t) => {
    const w = await connect(t);
    const { clock, net } = w;
    Object.assign(net, settings);
    for (let i = 0; i < 8; i++) {
      await clock.within(3 * minute, work(w));
      await clock.run(minute);
    }
    assert.ok(net.sockets.length - 1 <= reconnects, `${net.sockets.length - 1} reconnects`);

    Object.assign(net, { rate: Infinity, replyDelay: 0, probeDelay: 0, loginDelay: 0 });
    await clock.run(6 * minute);
    net.socket.frozen = true;
    await clock.within(8_000, w.c.devices()); // the longer timeout has expired
  });
}
