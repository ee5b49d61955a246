// Has a release's server get a certificate from Pebble, the test server of Let's Encrypt, and archives what it has stored.
//
//   node record-certificates.mjs CHECKOUT FIXTURE.tar.gz
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createConnection, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { until } from "./js-devices.mjs";

if (process.argv.length !== 4) throw new Error("usage: node record-certificates.mjs CHECKOUT FIXTURE.tar.gz");
const [checkout, fixture] = process.argv.slice(2).map((path) => resolve(path));
if (existsSync(fixture)) throw new Error(`${fixture} exists; a fixture is never recorded twice`);

const binary = join(checkout, "bin/parley");
const cwd = mkdtempSync(join(tmpdir(), "parley-"));
const children = [];
let output = "";

function start(program, args, env) {
  const child = spawn(program, args, { cwd, env: { ...process.env, ...env } });
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  children.push(child);
}

async function freePort() {
  const listener = createServer().listen(0, "127.0.0.1");
  await once(listener, "listening");
  const { port } = listener.address();
  await once(listener.close(), "close");
  return port;
}

async function accepts(port) {
  const socket = createConnection(port, "127.0.0.1");
  const open = await once(socket, "connect").then(Boolean, () => false);
  socket.destroy();
  return open;
}

/** Returns the directory URL of an authority that skips validation, and so needs no DNS. */
async function startAuthority() {
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", [...request.split(" "), "-out", "ca.pem", "-keyout", "ca.key"], { cwd, stdio: "pipe" });
  const port = await freePort();
  const pebble = { listenAddress: `127.0.0.1:${port}`, certificate: "ca.pem", privateKey: "ca.key" };
  writeFileSync(join(cwd, "pebble.json"), JSON.stringify({ pebble }));
  start("pebble", ["-config=pebble.json"], { PEBBLE_VA_ALWAYS_VALID: "1", PEBBLE_VA_NOSLEEP: "1", PEBBLE_WFE_NONCEREJECT: "0" });
  await until("the authority", () => accepts(port));
  return `https://127.0.0.1:${port}/dir`;
}

try {
  const acme = { domain: "chat.localhost", directory: await startAuthority() };
  execFileSync(binary, ["keygen", "keys.json"], { cwd });
  const args = ["serve", "--data", "data", "--keys", "keys.json", "--listen", "127.0.0.1:0", "--partitions", "4", "--head-size", "1MiB"];
  start(binary, [...args, "--domain", acme.domain, "--acme-directory", acme.directory], { SSL_CERT_FILE: join(cwd, "ca.pem") });
  await until("the certificate", () => output.includes("got a TLS certificate"));
  children.at(-1).kill();
  await once(children.at(-1), "exit");
  writeFileSync(join(cwd, "expected.json"), JSON.stringify({ acme }));
  execFileSync("tar", ["--owner=0", "--group=0", "--numeric-owner", "-czf", fixture, "data", "keys.json", "expected.json"], { cwd });
} catch (error) {
  console.error(output);
  throw error;
} finally {
  for (const child of children) child.kill("SIGKILL");
  rmSync(cwd, { recursive: true, maxRetries: 5 });
}
