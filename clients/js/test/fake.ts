// A server whose every word a test writes.
import assert from "node:assert/strict";
import type { TestContext } from "node:test";
import WebSocket, { WebSocketServer } from "ws";
import { Client, MemoryStore, type AnyEvent, type EventName, type Events, type Options, type WebSocketConstructor } from "../src/index.js";
import { fromHex } from "../src/wire/bytes.js";
import { decode, encode, join, type Init, type Subprotocol } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { runningClock } from "./fake-clock.js";
import { memoryWebSocket, type ServerSocket } from "./memory-socket.js";
import { late, until } from "./wait.js";

export const webSocket = WebSocket as unknown as WebSocketConstructor;

/** A token of which only the middle is one. */
export function tokenOf(user: string, tenant?: number): string {
  return `x.${Buffer.from(JSON.stringify({ sub: user, tenant })).toString("base64url")}.x`;
}

/** Waits in steps: where the machine stood still meanwhile, client and server have had their turns all the same. */
export async function sleep(ms: number): Promise<void> {
  for (let left = ms; left >= 0; left -= 5) await new Promise((resolve) => setTimeout(resolve, Math.min(left, 5)));
}

/** The nth conversation of a test. */
export const room = (n = 1): string => n.toString(16).padStart(32, "0");

/** The next event of a name that a test is content with. */
export function next<N extends EventName>(c: Client, name: N, is: (e: Events[N]) => boolean = () => true, ms = late): Promise<Events[N]> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(() => reject(new Error(`no event ${name} within ${ms} ms`)), ms);
    const off = c.on(name, (e) => {
      if (!is(e)) return;
      clearTimeout(timer);
      off();
      resolve(e);
    });
  });
}

/** All events of some names from now on. */
export function record(c: Client, ...names: EventName[]): AnyEvent[] {
  const all: AnyEvent[] = [];
  for (const n of names) c.on(n, (e) => all.push(e));
  return all;
}

type Answer = Init<wire.ServerMessage>;

/** One connection of a client. */
export class FakeConnection {
  readonly url: URL;
  readonly subprotocol: Subprotocol;
  readonly device: string;
  /** Answered without the test's doing, and still to be seen in `seen`. */
  readonly auto: { sync: boolean; acknowledge: boolean; state: boolean; members: boolean; previews: boolean; watch: boolean; profiles: boolean } = {
    sync: true, acknowledge: true, state: true, members: true, previews: true, watch: true, profiles: false,
  };
  readonly seen: wire.Request[] = [];
  readonly frames: number[] = [];
  /** What a sync lists. */
  states: Init<wire.State>[] = [];
  incarnation = 1n;
  closed: { code: number } | undefined;
  private readonly queue: wire.Request[] = [];
  private readonly takers: ((r: wire.Request) => void)[] = [];

  constructor(readonly ws: ServerSocket, url: string, readonly protocols: string[]) {
    this.url = new URL(url, "ws://fake");
    this.subprotocol = protocols[0] === "parley.v1.json" ? "json" : "proto";
    this.device = this.url.searchParams.get("device") ?? "";
    ws.on("close", (code) => (this.closed = { code }));
    ws.on("message", (data: Buffer, binary) => {
      this.frames.push(data.length);
      assert.equal(binary, this.subprotocol === "proto");
      for (const r of decode("Request", binary ? data : data.toString())) this.received(r);
    });
  }

  get token(): string {
    return this.protocols.find((p) => p.startsWith("parley.token."))!.slice("parley.token.".length);
  }

  private received(r: wire.Request): void {
    if (r.acknowledge?.marks.length === 0 && !this.auto.acknowledge) return this.reply(r, { done: {} }); // a probe
    this.seen.push(r);
    if (r.sync && this.auto.sync) this.reply(r, this.page(this.states));
    else if (r.acknowledge && this.auto.acknowledge) {
      if (r.id) this.reply(r, { done: {} });
    } else if (r.watch && this.auto.watch) this.reply(r, { presences: {} });
    else if (r.history?.limit === 1 && this.auto.previews) this.reply(r, { page: { conversation: r.history.conversation, from: 1, to: 0 } });
    else if (r.readBatch?.reads.every((q) => q.history?.limit === 1) && this.auto.previews) {
      const results = r.readBatch.reads.map((q) => ({ page: { conversation: q.history!.conversation, from: 1, to: 0 } }));
      this.reply(r, { readResults: { results } });
    } else if (r.profiles && this.auto.profiles) this.reply(r, { profiles: {} });
    else if (r.state && this.auto.state) this.reply(r, { error: { code: 2001, name: "not_member" } });
    else if (r.members && this.auto.members) this.reply(r, { error: { code: 2001, name: "not_member" } });
    else {
      const taker = this.takers.shift();
      if (taker) taker(r);
      else this.queue.push(r);
    }
  }

  page(states: Init<wire.State>[], more: Init<wire.SyncPage> = {}): Answer {
    return { syncPage: { states, cursor: new Uint8Array([1]), authoritative: true, incarnation: this.incarnation, ...more } };
  }

  /** The next request that is not answered by itself. */
  async request(ms = late): Promise<wire.Request> {
    const first = this.queue.shift();
    if (first) return first;
    return new Promise((resolve, reject) => {
      const taker = (r: wire.Request) => {
        clearTimeout(timer);
        resolve(r);
      };
      const timer = setTimeout(() => {
        this.takers.splice(this.takers.indexOf(taker), 1);
        reject(new Error(`no request within ${ms} ms`));
      }, ms);
      this.takers.push(taker);
    });
  }

  /** The next n requests, which must be sends: as "number text". */
  async sends(n: number): Promise<wire.Request[]> {
    const all: wire.Request[] = [];
    for (let i = 0; i < n; i++) {
      const r = await this.request();
      assert.ok(r.send, `expected a send, got ${JSON.stringify(Object.keys(r))}`);
      all.push(r);
    }
    return all;
  }

  /** The next send, past reads of what is missing, which are refused. */
  async sendOf(): Promise<wire.Request> {
    for (;;) {
      const r = await this.request();
      if (r.send) return r;
      this.reply(r, refuse(2001));
    }
  }

  /** Fails if a request comes. */
  async silent(ms: number): Promise<void> {
    await sleep(ms);
    assert.deepEqual(this.queue.map((r) => Object.keys(r).filter((k) => r[k as keyof wire.Request])), []);
  }

  say(...all: Answer[]): void {
    this.ws.send(join(this.subprotocol, all.map((m) => encode(this.subprotocol, "ServerMessage", m))));
  }

  reply(r: wire.Request, m: Answer): void {
    this.say({ ...m, replyTo: r.id });
  }

  welcome(w: Init<wire.Welcome> = {}): void {
    this.incarnation = w.incarnation ?? 1n;
    this.say({ welcome: { user: "ann", stream: 7n, incarnation: 1n, heartbeatMs: 30_000, bodyMax: 61_440, frameMax: 65_536, requestsMax: 1_024, ...w } });
  }

  close(code: number): void {
    this.ws.close(code);
  }

  cut(): void {
    this.ws.terminate();
  }
}

export class Fake {
  private readonly waiting: FakeConnection[] = [];
  private readonly takers: ((c: FakeConnection) => void)[] = [];
  private readonly clients: Client[] = [];
  private readonly sockets: ServerSocket[] = [];
  private stopped = false;
  connections = 0;
  /** The class with which a client reaches this server. */
  readonly webSocket: WebSocketConstructor;

  private constructor(readonly url: string, private readonly server?: WebSocketServer) {
    this.webSocket = server ? webSocket : memoryWebSocket((ws, url, protocols) => this.connected(ws, url, protocols));
    server?.on("connection", (ws, request) => {
      this.connected(ws, request.url ?? "", String(request.headers["sec-websocket-protocol"]).split(",").map((p) => p.trim()));
    });
  }

  /** Starts a server in memory, and runs the rest of the test in simulated time. */
  static start(t: TestContext): Fake {
    const fake = Fake.inMemory();
    t.after(() => fake.stop()); // before the clock's own hook, because the clients need timers to close
    runningClock(t);
    return fake;
  }

  /** Starts a server in memory, for a test that has its clock already. */
  static inMemory(): Fake {
    return new Fake("ws://parley.test/ws");
  }

  /** Starts a server on a real socket, for a test on the real clock. */
  static async listen(): Promise<Fake> {
    const server = new WebSocketServer({ host: "127.0.0.1", port: 0, handleProtocols: (all) => [...all][0] ?? false });
    await new Promise((resolve) => server.once("listening", resolve));
    const { port } = server.address() as { port: number };
    return new Fake(`ws://127.0.0.1:${port}/ws`, server);
  }

  private connected(ws: ServerSocket, url: string, protocols: string[]): void {
    if (this.stopped) return ws.terminate();
    this.sockets.push(ws);
    this.connections++;
    const c = new FakeConnection(ws, url, protocols);
    const taker = this.takers.shift();
    if (taker) taker(c);
    else this.waiting.push(c);
  }

  async accept(ms = late): Promise<FakeConnection> {
    const first = this.waiting.shift();
    if (first) return first;
    return new Promise((resolve, reject) => {
      const timer = setTimeout(() => reject(new Error(`no connection within ${ms} ms`)), ms);
      this.takers.push((c) => {
        clearTimeout(timer);
        resolve(c);
      });
    });
  }

  async open(o: Partial<Options> = {}): Promise<Client> {
    const c = await Client.open({ url: this.url, token: () => tokenOf("ann"), webSocket: this.webSocket, store: new MemoryStore(), ...o });
    this.clients.push(c);
    return c;
  }

  /** A client that is online, and its connection. */
  async online(states: Init<wire.State>[] = [], o: Partial<Options> = {}, w: Init<wire.Welcome> = {}): Promise<{ c: Client; s: FakeConnection }> {
    const c = await this.open(o);
    const s = await this.accept();
    s.states = states;
    s.welcome(w);
    await until("online", () => c.connection.status === "online");
    return { c, s };
  }

  async stop(): Promise<void> {
    this.stopped = true;
    for (const ws of this.sockets) ws.terminate();
    await Promise.all(this.clients.map((c) => c.close()));
    const { server } = this;
    if (server) await new Promise((resolve) => server.close(resolve));
  }
}

/** Runs a test with a server in memory, in simulated time. */
export function withFake(run: (fake: Fake, t: TestContext) => Promise<void>): (t: TestContext) => Promise<void> {
  return (t) => run(Fake.start(t), t);
}

/** Runs a test with a server on a real socket, on the real clock. */
export function withRealSocket(run: (fake: Fake) => Promise<void>): (t: TestContext) => Promise<void> {
  return async (t) => {
    const fake = await Fake.listen();
    t.after(() => fake.stop());
    await run(fake);
  };
}

/** The state of the direct conversation with bob. */
export function state(s: Init<wire.State> & { n?: number } = {}): Init<wire.State> {
  const { n = 1, ...rest } = s;
  return {
    conversation: fromHex(room(n)), kind: wire.CONVERSATION_DIRECT, version: 1, changed: 1_000_000, role: wire.ROLE_MEMBER,
    peer: { user: "bob", role: wire.ROLE_MEMBER }, ...rest,
  };
}

/** A message of bob's, or somebody else's. */
export function message(seq: number, m: Init<wire.Message> & { n?: number } = {}): Init<wire.Message> {
  const { n = 1, ...rest } = m;
  return { conversation: fromHex(room(n)), seq, ordinal: seq, version: seq + 1, from: "bob", stream: 99n, number: seq, kind: wire.KIND_TEXT, at: seq * 1_000_000, text: `m${seq}`, ...rest };
}

/** A page of messages from..to, as a server would give it. */
export function pageOf(from: number, to: number, last: number, m: Init<wire.Message> & { n?: number } = {}): Init<wire.ServerMessage> {
  const items: Init<wire.Item>[] = [];
  for (let seq = from; seq <= to; seq++) items.push({ message: message(seq, m) });
  return { page: { conversation: fromHex(room(m.n ?? 1)), last, version: last + 1, from, to, items } };
}

export const sent = (seq: number): Init<wire.ServerMessage> => ({ sent: { seq, version: seq + 1, at: seq * 1_000_000 } });
const codes: Record<number, string> = { 1001: "overloaded", 1005: "retry_in_order", 1006: "resend_unknown", 2001: "not_member", 2003: "too_large", 2005: "number_reused", 3001: "bad_token" };
export const refuse = (code: number, more: Init<wire.Error> = {}): Init<wire.ServerMessage> => ({ error: { code, name: codes[code] ?? "", message: "no", ...more } });
export const textsOf = (rs: readonly wire.Request[]): string[] => rs.map((r) => `${r.send?.number} ${r.send?.text}`);
