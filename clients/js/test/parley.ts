// A real server in a process of its own.
import assert from "node:assert/strict";
import { execFileSync, spawn, type ChildProcess } from "node:child_process";
import { createHmac, randomUUID } from "node:crypto";
import { createSocket } from "node:dgram";
import { mkdtempSync, readFileSync, rmSync, symlinkSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { createInterface } from "node:readline";
import { showCrash } from "../../../web/test/crash.mjs";
import { Client, type Options } from "../src/index.js";
import { webSocket } from "./fake.js";
import { until } from "./wait.js";

const root = process.env.PARLEY_JS + "../../";

/** Builds the binary into a folder, and names it. */
export function build(dir: string): string {
  const binary = dir + "/parley";
  if (process.env.PARLEY_TEST_BINARY) symlinkSync(process.env.PARLEY_TEST_BINARY, binary);
  else execFileSync("go", ["build", "-o", binary, "./cmd/parley"], { cwd: root, stdio: "inherit" });
  return binary;
}

/** A port below those that the system gives away, so that a server which comes back finds it free. */
export async function freePort(): Promise<number> {
  for (;;) {
    const port = 20_000 + Math.floor(Math.random() * 12_000);
    // All tests claim a port by holding its UDP socket until they exit.
    const udp = createSocket("udp4").unref();
    const taken = await new Promise<boolean>((resolve) => udp.once("error", () => resolve(true)).bind(port, "127.0.0.1", () => resolve(false)));
    if (taken) continue;
    const s = createServer();
    const free = await new Promise<boolean>((resolve) => s.once("error", () => resolve(false)).listen(port, "127.0.0.1", () => resolve(true)));
    if (!free) continue;
    await new Promise((resolve) => s.close(resolve));
    return port;
  }
}

export class Parley {
  private process: ChildProcess | undefined;
  private key: string | undefined;
  private readonly clients: Client[] = [];

  private constructor(readonly dir: string, readonly binary: string, readonly address: string, private readonly flags: string[]) {}

  static async start(...flags: string[]): Promise<Parley> {
    const dir = mkdtempSync(tmpdir() + "/parley-js-");
    const p = new Parley(dir, build(dir), `127.0.0.1:${await freePort()}`, flags);
    await p.run();
    return p;
  }

  get data(): string {
    return this.dir + "/data";
  }

  get url(): string {
    return `ws://${this.address}/ws`;
  }

  /** Starts it, and waits until it says that it is ready. */
  async run(): Promise<void> {
    const small = ["--head-size", "8MiB"]; // a start writes two log files of this size
    const child = spawn(this.binary, ["serve", "--dev", ...small, "--listen", this.address, "--data", this.dir + "/data", ...this.flags], { stdio: ["ignore", "pipe", "pipe"] });
    showCrash(child);
    this.process = child;
    const ready = new Promise<void>((resolve, reject) => {
      createInterface(child.stdout!).once("line", (line) => (line.startsWith("listening on ") ? resolve() : reject(new Error(line))));
      child.once("exit", (code) => reject(new Error(`the server ended with ${code}`)));
    });
    await ready;
  }

  /** Ends it as a power cut would, as far as a process can tell; or in good order. */
  async end(signal: "SIGKILL" | "SIGTERM" = "SIGKILL"): Promise<void> {
    const child = this.process!;
    const ended = new Promise((resolve) => child.once("exit", resolve));
    child.kill(signal);
    await ended;
  }

  /** Signs a token as `parley token` does. Starting that command for each client is slow. */
  token(user: string, seconds = 3600): string {
    const [key] = (JSON.parse(readFileSync(this.dir + "/data/dev.key", "utf8")) as { keys: [{ kid: string; k: string }] }).keys;
    const claims = { sub: user, exp: Math.floor(Date.now() / 1000) + seconds, jti: randomUUID() };
    const signed = [{ alg: "HS256", kid: key.kid }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
    return `${signed}.${createHmac("sha256", Buffer.from(key.k, "base64url")).update(signed).digest("base64url")}`;
  }

  /** Calls the admin API, and returns the response's body. */
  async admin(method: string, path: string, body?: unknown): Promise<Record<string, unknown>> {
    this.key ??= execFileSync(this.binary, ["key", "create", "test", "--scope", "users,conversations,messages,read", "--data", this.dir + "/data"], { encoding: "utf8", stdio: "pipe" }).trim();
    const headers = { Authorization: `Bearer ${this.key}`, "Content-Type": "application/json" };
    const { ok, text } = await until("the new key takes effect", async () => {
      const r = await fetch(`http://${this.address}/v1/admin/${path}`, { method, headers, body: JSON.stringify(body) });
      const text = await r.text();
      return r.status !== 401 && { ok: r.ok, text };
    });
    assert.ok(ok, text);
    return JSON.parse(text || "{}") as Record<string, unknown>;
  }

  async open(user: string, o: Partial<Options> = {}): Promise<Client> {
    const token = this.token(user);
    const c = await Client.open({ url: this.url, token: () => token, webSocket, ...o });
    this.clients.push(c);
    return c;
  }

  async online(user: string, o: Partial<Options> = {}): Promise<Client> {
    const c = await this.open(user, o);
    await until("online", () => c.connection.status === "online");
    return c;
  }

  async stop(): Promise<void> {
    await Promise.all(this.clients.map((c) => c.close()));
    await this.end();
    rmSync(this.dir, { recursive: true, force: true });
  }
}

/** The texts that a client holds of a conversation, in order; nothing may be missing. */
export async function texts(c: Client, id: string): Promise<string[]> {
  const all: string[] = [];
  for (let after = 0, more = true; more; ) {
    const page = await c.history(id, { after, limit: 500 });
    assert.equal(page.from, after + 1);
    all.push(...page.items.flatMap((i) => (i.type === "message" && i.text !== undefined ? [i.text] : [])));
    after = page.to;
    more = page.after;
  }
  return all;
}
