// Automatic HTTPS, against Let's Encrypt's test server and its DNS server, both on loopback.
import assert from "node:assert/strict";
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { createConnection } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect } from "node:tls";
import { Device, launch, online } from "./browser.mjs";
import { startProvider } from "./provider.mjs";
import { binary, freePort } from "./server.mjs";
import { after, before, test } from "./suite.mjs";
import { until } from "./wait.mjs";

const domain = "chat.localhost";
const children = [];
let folder, port, url, authority, provider, browser;

function run(command, args, env) {
  const child = spawn(command, args, { cwd: folder, env: { ...process.env, ...env } });
  const ended = once(child, "close");
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (text) => (output += text));
  const handle = {
    says: (pattern) =>
      until(
        `${command} prints ${pattern}`,
        () => output,
        (text) => pattern.test(text),
      ),
    async stop() {
      child.kill();
      await ended;
    },
  };
  children.push(handle);
  return handle;
}

const serve = (...flags) =>
  run(binary, ["serve", "--config", "parley.yaml", ...flags], { SSL_CERT_FILE: join(folder, "ca.pem"), PARLEY_HEAD_SIZE: "8MiB" });

async function accepts(port) {
  const socket = createConnection(port, "127.0.0.1");
  const open = await once(socket, "connect").then(Boolean, () => false);
  socket.destroy();
  return open;
}

async function certificate() {
  const socket = connect({ host: "127.0.0.1", port, servername: domain, rejectUnauthorized: false });
  await once(socket, "secureConnect");
  const { issuer, serialNumber, subjectaltname, issuerCertificate } = socket.getPeerCertificate(true);
  socket.destroy();
  return { serialNumber, issued: issuer.CN.startsWith("Pebble") && !!issuerCertificate && subjectaltname === `DNS:${domain}` };
}

before(async () => {
  folder = mkdtempSync(join(tmpdir(), "parley-web-https-"));
  port = await freePort();
  url = `https://${domain}:${port}`;
  const [acme, dns, management] = [await freePort(), await freePort({ forUdp: true }), await freePort()];
  const request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=ca -addext subjectAltName=IP:127.0.0.1";
  execFileSync("openssl", [...request.split(" "), "-out", "ca.pem", "-keyout", "ca.key"], { cwd: folder, stdio: "pipe" });
  const pebble = {
    listenAddress: `127.0.0.1:${acme}`,
    certificate: "ca.pem",
    privateKey: "ca.key",
    tlsPort: port,
    certificateValidityPeriod: 6,
  };
  writeFileSync(join(folder, "pebble.json"), JSON.stringify({ pebble }));
  const unused = ["-http01=", "-https01=", "-tlsalpn01=", "-defaultIPv6="];
  run("pebble-challtestsrv", [`-dns01=127.0.0.1:${dns}`, `-management=127.0.0.1:${management}`, ...unused]);
  const steady = { PEBBLE_VA_NOSLEEP: "1", PEBBLE_WFE_NONCEREJECT: "0", PEBBLE_AUTHZREUSE: "0" };
  authority = run("pebble", ["-config=pebble.json", `-dnsserver=127.0.0.1:${dns}`], steady);
  for (const each of [acme, dns]) await until("the authority listens", () => accepts(each), Boolean);
  provider = await startProvider(url, {});
  const settings = [
    "data: data",
    `domain: ${domain}`,
    `issuer: ${provider.url}`,
    "oidc-client-id: parley",
    `listen: 127.0.0.1:${port}`,
    `acme-directory: https://127.0.0.1:${acme}/dir`,
  ];
  writeFileSync(join(folder, "parley.yaml"), settings.join("\n"));
  browser = await launch();
});

after(async () => {
  await browser?.close();
  provider?.stop();
  await Promise.all(children.map((child) => child.stop()));
  rmSync(folder, { recursive: true, force: true });
});

test("settings that cannot work are named", () => {
  for (const [flags, cause] of [
    [["--domain=https://chat.localhost"], /without a scheme/],
    [["--tls-cert=ca.pem", "--tls-key=ca.key"], /cannot be combined with --tls-cert/],
    [["--peers=127.0.0.1:1"], /cannot be combined with --peers/],
    [["--dev", "--issuer=", "--oidc-client-id="], /anyone on the internet/],
    [["--acme-directory=http://127.0.0.1"], /must be an https/],
  ]) {
    assert.match(
      spawnSync(binary, ["serve", "--config=parley.yaml", "--check", ...flags], { cwd: folder, encoding: "utf8" }).stderr,
      cause,
    );
  }
});

test("a domain that does not reach the server is named", async () => {
  const server = serve("--data=elsewhere", "--listen=127.0.0.1:0");
  await server.says(/chat.localhost does not reach this server/);
  await server.stop();
});

for (const gateways of [0, 2]) {
  test(`with ${gateways} gateway processes, a browser signs in over HTTPS and stays connected through a renewal`, async () => {
    rmSync(join(folder, "data"), { recursive: true, force: true });
    const server = serve(`--gateways=${gateways}`);
    await server.says(/got a TLS certificate/);
    await until("the certificate is in use", certificate, (c) => c.issued);
    assert.equal(statSync(join(folder, "data/.tls/certificate.pem")).mode & 0o777, 0o600);
    execFileSync(binary, ["health", "--config=parley.yaml", "--timeout=1m"], { cwd: folder });

    // The browser does not know the test server's root, and each certificate lasts only seconds.
    const { page, context } = await Device.open(browser, { url }, { ignoreHTTPSErrors: true, serviceWorkers: "block" });
    let socket;
    page.on("websocket", (opened) => (socket = opened));
    await page.getByRole("button", { name: "Log in", exact: true }).click();
    await page.getByRole("link", { name: "ann" }).click();
    await page.getByRole("heading", { name: "Chats" }).waitFor();
    await online(page);
    const session = await until("the page connects", () => socket, Boolean);
    const first = await certificate();
    await until("the certificate is renewed", certificate, (c) => c.issued && c.serialNumber !== first.serialNumber);
    assert.equal(session.isClosed(), false);
    await context.close();
    await server.stop();
  });
}

test("while the authority is down, the last certificate serves", async () => {
  await authority.stop();
  await serve().says(/certificate authority at \S+ is unreachable.*connection refused/);
  assert.ok((await certificate()).issued);
});
