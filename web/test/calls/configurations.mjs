// Starts LiveKit with each configuration of the manual and of compose.yaml, and makes a call through it. See run.sh.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, afterEach, before, test } from "node:test";
import { begin } from "../browser.mjs";
import { call, inject, over, startStage } from "./stage.mjs";

const read = (path) => readFileSync(join(import.meta.dirname, "../../..", path), "utf8");
const dedent = (text) => text.replace(new RegExp(`^${/^ */.exec(text)[0]}`, "gm"), "");
const blocks = [...read("docs/operate/calls.md").matchAll(/```yaml\n([^`]*\n) *```/g)].map(([, text]) => dedent(text));
const [production, turn, redis] = blocks;
const compose = dedent(/LIVEKIT_CONFIG: \|\n((?: {8}.*\n)+)/.exec(read("compose.yaml"))[1]);

const directory = mkdtempSync(join(tmpdir(), "parley-livekit-"));
let stage;
let round = 0;
before(async () => {
  assert.equal(blocks.length, 3, "each configuration of the manual needs a test");
  stage = await startStage();
  writeFileSync(join(directory, "livekit.key"), stage.liveKit.keys, { mode: 0o600 });
});
afterEach(() => stage.closePages());
after(async () => {
  await stage?.stop();
  rmSync(directory, { recursive: true });
});

/** It changes only the port of the API, and the default STUN servers, which are public. */
async function restartWith(config) {
  const local = config.includes("stun_servers") ? config : config.replace("rtc: {", 'rtc: {stun_servers: ["127.0.0.1:13478"], ');
  assert.match(local, /stun_servers: \["127/);
  await stage.liveKit.kill();
  await stage.liveKit.start(local.replace("port: 7880", "port: 17880"), directory);
}

async function callWith(config, faults = {}) {
  await restartWith(config);
  round++;
  const pages = await Promise.all(["ann", "bob"].map((name) => stage.logIn(name + round)));
  await inject(pages[0], faults);
  await begin(pages[0], `bob${round}`);
  await call(...pages);
  return pages;
}

test("production", () => callWith(production));

test("TURN starts beside the proxy, and relays a call", async (t) => {
  const request = "req -x509 -newkey rsa:2048 -nodes -subj /CN=turn.example.com -keyout turn.key -out turn.crt";
  execFileSync("openssl", request.split(" "), { cwd: directory, stdio: "ignore" });
  const proxy = createServer().listen(443, "192.0.2.2");
  t.after(() => proxy.close());
  await once(proxy, "listening");
  await callWith(production + turn.replace("turn.example.com", "turn.localhost"), { firewall: true });
});

test("Redis: a call ends although a crash has left its participants listed", async (t) => {
  const server = spawn("redis-server", ["--bind", "127.0.0.1", "--save", ""], { cwd: directory });
  t.after(() => server.kill());
  for await (const line of createInterface(server.stdout)) if (line.includes("Ready to accept")) break;
  const config = production + redis.replace("redis.internal", "127.0.0.1");
  const [ann, bob] = await callWith(config);
  await stage.liveKit.kill();
  await bob.context().close();
  await restartWith(config);
  await ann.locator(".call-card", { hasText: /\d:\d\d/ }).waitFor({ timeout: 180_000 });
  await over(ann);
});

test("compose.yaml announces an address other than loopback, which Firefox refuses", async () => {
  const [ann] = await callWith(compose);
  const description = await ann.evaluate(() => globalThis.probe.peers.map((peer) => peer.remoteDescription?.sdp).join());
  assert.match(description, /udp \d+ 192\.0\.2\.\d 7882 typ host/);
  assert.match(description, /udp \d+ 127\.0\.0\.1 7882 typ host/);
});
