// Devices with the encryption layer, for tests against a real server.
import { readFileSync } from "node:fs";
import WebSocket from "ws";
import { encryption, MemoryEncryptionStore, type EncryptionStore } from "../src/encryption.js";
import { MemoryStore, type Client, type Message, type Options, type WebSocketConstructor } from "../src/index.js";
import { decode, encode, join } from "../src/wire/codec.js";
import type * as wire from "../src/wire/schema.js";
import type { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

export const wasm = new WebAssembly.Module(readFileSync(process.env.PARLEY_JS + "../../internal/mls/mls.wasm"));

/** Waits until devices are in the same epoch of a group. */
export async function agree(id: string, ...all: Device[]): Promise<void> {
  await eventually(async () => {
    const statuses = await Promise.all(all.map((d) => d.c.encryption.status(id)));
    return statuses.every((s) => s.joined && s.authenticator === statuses[0]!.authenticator);
  }, true);
}

export async function messages(c: Client, id: string): Promise<Message[]> {
  return (await c.history(id, { limit: 500 })).items.filter((i): i is Message => i.type === "message" && i.kind !== "system");
}

export async function shown(c: Client, id: string): Promise<(string | undefined)[]> {
  return (await messages(c, id)).map((m) => (m.deleted ? "<deleted>" : m.unreadable ? `<${m.unreadable}>` : m.text));
}

/** A device whose stores outlast its clients, and whose traffic a test can watch and change. */
export class Device {
  c!: Client;
  store = new MemoryStore();
  keys: EncryptionStore = new MemoryEncryptionStore();
  readonly requests: wire.Request[] = [];
  /** Can change a request before it leaves. */
  outgoing: (q: wire.Request) => void = () => {};
  /** Can change a message of the server, and returns those that arrive in its place. */
  incoming = (m: wire.ServerMessage): wire.ServerMessage[] => [m];
  /** Returns true to lose a message of the server, and the connection with it. */
  loses: (m: wire.ServerMessage) => boolean = () => false;
  #published = false;

  constructor(
    readonly parley: Parley,
    readonly user: string,
  ) {}

  /** Opens a client, and waits until the server has its keys. */
  async online(o: Partial<Options> = {}): Promise<this> {
    await this.open(o);
    await until("keys", () => this.#published && this.c.connection.status === "online");
    return this;
  }

  async open(o: Partial<Options> = {}): Promise<this> {
    this.#published = false;
    this.c = await this.parley.open(this.user, {
      store: this.store,
      encryption: encryption({ store: this.keys, wasm }),
      webSocket: this.#socket(),
      ...o,
    });
    return this;
  }

  /** Sends texts, and waits until the server has them. */
  async say(id: string, ...texts: string[]): Promise<void> {
    await Promise.all(texts.map((text) => this.c.send(id, text)));
    await eventually(() => this.c.drafts(id), []);
  }

  /** Everything in the layer's store, as text. */
  async stored(): Promise<string> {
    return (await this.keys.read("", "\x7f", 1e6)).map(([key, value]) => key + Buffer.from(value).toString("latin1")).join("\n");
  }

  #socket(): WebSocketConstructor {
    const sent = (data: string | Uint8Array) => {
      const subprotocol = typeof data === "string" ? "json" : "proto";
      return join(
        subprotocol,
        decode("Request", data).map((q) => {
          this.outgoing(q);
          this.requests.push(q);
          return encode(subprotocol, "Request", q);
        }),
      );
    };
    const received = (data: string | Uint8Array) => {
      const subprotocol = typeof data === "string" ? "json" : "proto";
      const all = decode("ServerMessage", data).flatMap((m) => this.incoming(m));
      this.#published ||= all.some((m) => m.keyStatus?.oneTime);
      return all.some(this.loses)
        ? undefined
        : join(
            subprotocol,
            all.map((m) => encode(subprotocol, "ServerMessage", m)),
          );
    };
    return class extends WebSocket {
      #cut = false;

      override send(data: string | Uint8Array): void {
        super.send(sent(data));
      }

      override emit(event: string, ...args: unknown[]): boolean {
        if (event !== "message") return super.emit(event, ...args);
        const data = this.#cut ? undefined : received(args[1] ? new Uint8Array(args[0] as ArrayBuffer) : String(args[0]));
        this.#cut = data === undefined;
        if (this.#cut) this.terminate();
        return this.#cut || super.emit(event, data, args[1]);
      }
    } as unknown as WebSocketConstructor;
  }
}
