// A real server, in a process of its own, that a test may kill.
import { execFileSync, spawn } from "node:child_process";
import { createSocket } from "node:dgram";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { showCrash } from "./crash.mjs";
import { until } from "./wait.mjs";

const root = fileURLToPath(new URL("../..", import.meta.url));
export const binary = process.env.PARLEY ?? join(root, "bin", "parley");

/**
 * startServer starts `parley serve --dev`, or another command, on a free port. It
 * compresses, as browsers offer; the tests of clients/js have one that does not.
 */
export async function startServer(command = ["serve", "--dev", "--compression"], scheme = "http") {
  const folder = mkdtempSync(join(tmpdir(), "parley-web-test-"));
  const server = new Server(command, await freePort(), folder, scheme);
  await server.start();
  return server;
}

/** startConfigured starts `parley serve --config` with no other flag. `settings` returns the file's other lines, given the server's URL and directory. */
export async function startConfigured(settings) {
  const server = new Server([], await freePort(), mkdtempSync(join(tmpdir(), "parley-web-test-")), "http");
  const file = join(server.folder, "parley.yaml");
  writeFileSync(file, `listen: 127.0.0.1:${server.port}\ndata: ${server.data}\n${await settings(server)}\n`);
  server.args = ["serve", "--config", file];
  await server.start();
  return server;
}

class Server {
  constructor(command, port, folder, scheme) {
    Object.assign(this, { command, port, folder, data: join(folder, "data"), url: `${scheme}://127.0.0.1:${port}` });
  }

  async start() {
    const env = { ...process.env, PARLEY_HEAD_SIZE: "8MiB" }; // a start writes two log files of this size
    this.process = spawn(binary, this.args ?? [...this.command, "--listen", `127.0.0.1:${this.port}`, "--data", this.data], { env, stdio: ["ignore", "pipe", "pipe"] });
    let said = "";
    this.process.stderr.on("data", (b) => { said = (said + b).slice(-4000); });
    showCrash(this.process);
    this.process.stdout.resume();
    const ended = new Promise((done) => this.process.once("exit", done));
    this.ended = ended;
    const look = async () => {
      if (this.process.exitCode !== null) throw new Error(`the server did not start: ${said}`);
      return { ready: await fetch(`${this.url}/readyz`).then((r) => r.ok, () => false), said };
    };
    await until("the server did not start", look, ({ ready }) => ready);
  }

  /** kill ends it as a power cut would, as far as a process can tell. */
  async kill() {
    this.process.kill("SIGKILL");
    await this.ended;
  }

  async stop() {
    await this.kill();
    rmSync(this.folder, { recursive: true, force: true });
  }

  /** token is one of the server's own key, that holds for so long. */
  token(user, ttl = "1h") {
    return execFileSync(binary, ["token", user, "--data", this.data, "--ttl", ttl], { encoding: "utf8" }).trim();
  }
}

/** freePort is below those that the system gives away, so that a server which comes back finds it free. */
export async function freePort({ forUdp = false } = {}) {
  for (;;) {
    const port = 20_000 + Math.floor(Math.random() * 12_000);
    // All tests claim a port by holding its UDP socket until they exit.
    const udp = createSocket("udp4");
    const claimed = await new Promise((done) => { udp.once("error", () => done(true)).bind(port, "127.0.0.1", () => done(false)); });
    udp.unref();
    if (claimed || forUdp) await new Promise((done) => { udp.close(done); });
    if (claimed) continue;
    const s = createServer();
    const free = await new Promise((done) => { s.once("error", () => done(false)).listen(port, "127.0.0.1", () => done(true)); });
    if (!free) continue;
    await new Promise((done) => { s.close(done); });
    return port;
  }
}
