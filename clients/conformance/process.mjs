// An actor's process, and the driver's side of the protocol in README.md.
import { spawn } from "node:child_process";
import { readFileSync, readdirSync } from "node:fs";
import { patience, timeout } from "../js/scenario/wait.mjs";
import { eachLine } from "./lines.mjs";

const linesKept = 25;
const stderrKept = 6000;
const running = new Set();

function killGroup(pid) {
  try {
    process.kill(-pid, "SIGKILL");
  } catch (error) {
    if (error.code !== "ESRCH") throw error;
  }
}

// Actors have their own process groups, so a terminal's signals do not reach them.
process.on("exit", () => running.forEach(killGroup));
for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) process.on(signal, () => process.exit(1));

/** An error that the SDK reported. */
export class SdkError extends Error {
  constructor(method, { code, message, reason }) {
    super(`${method} failed with ${code}: ${message}`);
    Object.assign(this, { code, reason, sdkMessage: message });
  }
}

const jsonFields = new Set(["metadata", "card"]);

function encode(key, value) {
  const original = this[key];
  if (original instanceof Uint8Array) return { $base64: Buffer.from(original).toString("base64") };
  if (original instanceof Date) return original.getTime();
  return jsonFields.has(key) && value ? JSON.stringify(value) : value;
}

function decode(key, value) {
  if (value === null) return undefined;
  if (jsonFields.has(key)) return JSON.parse(value);
  return value.$base64 === undefined ? value : Buffer.from(value.$base64, "base64");
}

export class ActorProcess {
  #child;
  #ended;
  #failure;
  #nextId = 1;
  #calls = new Map();
  #clients = new Map();
  #lines = [];
  #stderr = "";

  /** @param {string[]} command */
  constructor(command) {
    this.command = command;
    const child = (this.#child = spawn(command[0], command.slice(1), { detached: true }));
    if (child.pid !== undefined) running.add(child.pid);
    child.stdin.on("error", () => {}); // the exit is reported
    child.stderr.setEncoding("utf8").on("data", (text) => (this.#stderr = (this.#stderr + text).slice(-stderrKept)));
    void eachLine(child.stdout, (line) => this.#receive(line));
    child.on("error", (error) => this.#fail(`cannot start the actor: ${error.message}`));
    child.on("exit", () => killGroup(child.pid));
    // The pipes close when the last process of the group has ended.
    this.#ended = new Promise((resolve) =>
      child.on("close", (status, signal) => {
        running.delete(child.pid);
        this.#fail(`the actor ended with ${signal ?? `status ${status}`}`);
        resolve(status);
      }),
    );
  }

  get pid() {
    return this.#child.pid;
  }

  get failed() {
    return this.#failure !== undefined;
  }

  /** Registers the receiver of a client's events and token requests, and returns the client's name. */
  register(receiver) {
    const name = `c${this.#clients.size + 1}`;
    this.#clients.set(name, receiver);
    return name;
  }

  /** Resolves with the result of a request, or rejects with an `SdkError`. */
  call(client, method, args = [], limit = patience) {
    if (this.#failure) return Promise.reject(this.#failure);
    const id = this.#nextId++;
    const given = args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
    let timer;
    return new Promise((resolve, reject) => {
      this.#calls.set(id, { method, resolve, reject });
      timer = setTimeout(() => reject(new Error(`${method} (request ${id}) has no result after ${limit} ms`)), limit);
      this.#write({ id, client, method, args: given });
    }).finally(() => {
      clearTimeout(timer);
      this.#calls.delete(id);
    });
  }

  /** Sends SIGKILL to all its processes. Results that it has already written are still delivered. */
  kill() {
    if (running.has(this.pid)) killGroup(this.pid);
    return this.#ended;
  }

  /** Ends its input, so that it can clean up, and kills it if it does not exit. Returns its exit status. */
  async stop() {
    const timer = setTimeout(() => this.kill(), timeout(30_000));
    this.#child.stdin.end();
    const status = await this.#ended;
    clearTimeout(timer);
    return status;
  }

  /** Returns the IDs of the actor's processes. */
  processes() {
    return readdirSync("/proc").filter((pid) => {
      try {
        return /^\d+$/.test(pid) && Number(readFileSync(`/proc/${pid}/stat`, "utf8").split(") ").at(-1).split(" ")[2]) === this.pid;
      } catch {
        return false; // it has ended
      }
    });
  }

  /** Returns the resident memory of its processes, in bytes. */
  residentBytes() {
    const kibibytes = (pid) => Number(/VmRSS:\s*(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0);
    return this.processes().reduce((sum, pid) => sum + 1024 * kibibytes(pid), 0);
  }

  /** Describes the last exchanges of some clients, by default of all, and the standard error. */
  explain(clients) {
    // Of the lines that polling repeats, only the last is shown.
    const distinct = new Map();
    for (const { client, text, request } of this.#lines) {
      const key = `${client}${request}${text}`.replaceAll(/"id":\d+/g, "");
      if (clients !== undefined && !clients.includes(client)) continue;
      distinct.delete(key);
      distinct.set(key, text);
    }
    const lines = [...distinct.values()].slice(-linesKept);
    return [
      `last lines of ${this.command.join(" ")}:`,
      ...lines.map((text) => `  ${text}`),
      "its standard error:",
      this.#stderr || "  (empty)",
    ].join("\n");
  }

  #note(client, text, request = "") {
    this.#lines.push({ client, request, text: text.length > 300 ? `${text.slice(0, 300)}…` : text });
    if (this.#lines.length > 4000) this.#lines.splice(0, 2000);
  }

  #write(message) {
    const line = JSON.stringify(message, encode);
    if (message.id !== undefined) Object.assign(this.#calls.get(message.id), { client: message.client, line: line.slice(0, 300) });
    this.#note(message.client, `> ${message.token === undefined ? line : `a token for ${message.client}`}`);
    this.#child.stdin.write(`${line}\n`);
  }

  #receive(line) {
    let message;
    try {
      message = JSON.parse(line, decode);
    } catch {
      this.#fail(`the actor wrote a line that is not JSON: ${line.slice(0, 300)}`);
      return;
    }
    const call = this.#calls.get(message.id);
    const receiver = this.#clients.get(message.client);
    this.#note(call?.client ?? message.client, `< ${line}`, call?.line);
    if (message.error) call?.reject(new SdkError(call.method, message.error));
    else if (message.id !== undefined) call?.resolve(message.result);
    else if (message.event) receiver?.event(message.event);
    else if (message.needToken) {
      // It fails only when the test's server is gone.
      receiver?.token().then(
        (token) => this.#write({ client: message.client, token }),
        (error) => this.#note(message.client, `no token: ${error.message}`),
      );
    }
  }

  #fail(message) {
    this.#failure ??= new Error(message);
    for (const call of this.#calls.values()) call.reject(this.#failure);
  }
}
