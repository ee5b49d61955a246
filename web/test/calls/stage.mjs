// LiveKit, Parley and a full Chromium with fake devices, and what users do in a call. Run its users with run.sh.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { networkInterfaces, tmpdir } from "node:os";
import { join } from "node:path";
import { chromium } from "playwright-core";
import { encrypt, logIn, write } from "../browser.mjs";
import { startServer } from "../server.mjs";
import { late, until } from "../wait.mjs";

const isolated = Object.keys(networkInterfaces()).every((name) => /^(lo|calls\d)$/.test(name));
assert.ok(isolated, "run this with web/test/calls/run.sh, which gives it its own network");

export const liveKitBinary = process.env.LIVEKIT ?? join(import.meta.dirname, "../../../bin/livekit-server");
export const liveKitUrl = "http://127.0.0.1:17880";
const config = `
port: 17880
bind_addresses: [127.0.0.1]
rtc: {tcp_port: 0, udp_port: 17882, use_external_ip: false, node_ip: 127.0.0.1,
  enable_loopback_candidate: true, ips: {includes: [127.0.0.0/8]}, stun_servers: ["127.0.0.1:13478"]}
room: {auto_create: false}`;

class LiveKit {
  keys = `test: ${randomBytes(24).toString("hex")}`;

  /** Another configuration must keep the port of the API, and name no outside server. */
  async start(settings = config, cwd = undefined) {
    this.process = spawn(liveKitBinary, { cwd, env: { LIVEKIT_KEYS: this.keys, LIVEKIT_CONFIG: settings }, stdio: "ignore" });
    this.ended = once(this.process, "exit");
    const exited = () => this.process.exitCode !== null;
    await until("LiveKit's start", () => fetch(liveKitUrl).catch(exited), Boolean);
    assert.ok(!exited(), `LiveKit has exited with this configuration:\n${settings}`);
  }

  async kill() {
    this.process.kill("SIGKILL");
    await this.ended;
  }
}

/** Runs in each page. It records what the page uses in `probe`, makes the media cheap, and injects the faults that `probe` names. */
function instrument() {
  if (!navigator.mediaDevices) return; // about:blank
  const probe = { tracks: [], peers: [], sockets: [], tones: [], arrivals: 0, players: [], keys: [], refuse: {} };
  globalThis.probe = probe;
  const wrap = (object, name, around) => {
    const real = object[name];
    object[name] = function (...args) {
      return around.call(this, real.bind(this), ...args);
    };
  };
  wrap(navigator.mediaDevices, "getUserMedia", async (real, { audio, video }) => {
    const refusal = probe.refuse[audio ? "audio" : "video"];
    if (refusal) throw new DOMException("refused by the test", refusal);
    const cheap = audio
      ? { audio: { ...audio, echoCancellation: false, noiseSuppression: false, autoGainControl: false } }
      : { video: { ...video, width: 160, height: 120, frameRate: 5 } };
    const stream = (video && probe.camera?.()) || (await real(cheap));
    probe.tracks.push(...stream.getTracks());
    return stream;
  });
  navigator.mediaDevices.getDisplayMedia = () => navigator.mediaDevices.getUserMedia({ video: {} });
  wrap(AudioBufferSourceNode.prototype, "start", function (real) {
    if (this.loop) probe.tones.push(this.context);
    else probe.arrivals++;
    real();
  });
  wrap(HTMLMediaElement.prototype, "play", function (real) {
    if (this instanceof HTMLAudioElement && !probe.players.includes(this)) probe.players.push(this);
    return real();
  });
  wrap(crypto.subtle, "importKey", (real, format, key, algorithm, ...rest) => {
    if (algorithm.name !== "PBKDF2") return real(format, key, algorithm, ...rest);
    probe.keys.push(new TextDecoder().decode(key));
    return real(format, probe.wrongKey ? new Uint8Array(32) : key, algorithm, ...rest);
  });
  const restricted = (settings) => (probe.firewall ? { ...settings, iceTransportPolicy: "relay" } : settings);
  wrap(RTCPeerConnection.prototype, "setConfiguration", (real, settings) => real(restricted(settings)));
  const recorded = (Class, list, change = (first) => first) =>
    new Proxy(Class, { construct: (_, [first, ...rest]) => list[list.push(new Class(change(first), ...rest)) - 1] });
  globalThis.RTCPeerConnection = recorded(RTCPeerConnection, probe.peers, restricted);
  globalThis.WebSocket = recorded(WebSocket, probe.sockets);
}

/** Starts everything. The browser has no flag that changes how WebRTC connects. */
export async function startStage(...moreFlags) {
  const liveKit = new LiveKit();
  const directory = mkdtempSync(join(tmpdir(), "parley-calls-"));
  const keyFile = join(directory, "livekit.key");
  writeFileSync(keyFile, liveKit.keys, { mode: 0o600 });
  await liveKit.start();
  process.once("exit", () => liveKit.process.kill("SIGKILL"));
  const flags = ["--livekit-url", liveKitUrl.replace("http", "ws"), "--livekit-key-file", keyFile];
  const server = await startServer(["serve", "--dev", ...flags, ...moreFlags]);
  const chrome = await chromium.launch({
    executablePath: process.env.CHROMIUM_FULL ?? "/usr/bin/chromium",
    args: ["--no-sandbox", "--disable-gpu", "--no-proxy-server", "--use-fake-device-for-media-stream"],
  });
  const browser = {
    async newContext(options) {
      const context = await chrome.newContext({ permissions: ["camera", "microphone"], ...options });
      context.setDefaultTimeout(late);
      await context.addInitScript(instrument);
      return context;
    },
  };
  return {
    liveKit,
    server,
    browser,
    logIn: async (user, options) => (await logIn(browser, server, user, options)).page,
    closePages: () => Promise.all(chrome.contexts().map((context) => context.close())),
    async stop() {
      await Promise.all([chrome.close(), server.stop(), liveKit.kill()]);
      rmSync(directory, { recursive: true });
    },
  };
}

export const press = (page, name) => page.getByRole("button", { name, exact: true }).last().click();
export const ringing = (page) => page.getByRole("dialog", { name: / is calling$/ });
export const inject = (page, faults) => page.evaluate((faults) => void Object.assign(globalThis.probe, faults), faults);

/** Returns the kinds of the devices that are on. */
export const capturing = (page) => page.evaluate(() => globalThis.probe.tracks.filter((t) => t.readyState === "live").map((t) => t.kind));

/** Returns the statistics of the tracks that a page receives. */
export const received = (page) =>
  page.evaluate(async () => {
    const reports = await Promise.all(globalThis.probe.peers.filter((p) => p.connectionState === "connected").map((p) => p.getStats()));
    return reports.flatMap((report) => [...report.values()]).filter(({ type }) => type === "inbound-rtp");
  });

/** Waits until a page decodes new frames of so many videos, and plays new sound of so many voices. */
export async function receives(page, videos, voices = videos) {
  const before = new Map((await received(page)).map((track) => [track.id, track]));
  const look = async () => {
    const now = await received(page);
    const rising = (field) => now.filter((track) => track[field] > (before.get(track.id)?.[field] ?? 0)).length;
    const playing = await page.evaluate(() => globalThis.probe.players.filter((p) => p.srcObject?.active && !p.paused).length);
    return { videos: rising("framesDecoded"), voices: rising("totalAudioEnergy"), playing };
  };
  await until(`${videos} videos and ${voices} voices`, look, (n) => n.videos >= videos && n.voices >= voices && n.playing >= voices);
}

/** Waits until each page sees and hears all the others. */
export const together = (...pages) => Promise.all(pages.map((page) => receives(page, pages.length - 1)));

/** Encrypts the conversation that all the pages have open. */
export async function turnEncryptionOn(page, ...others) {
  await page.locator(".chat-bar .who").click();
  await encrypt(page);
  await page.getByRole("switch", { name: /^End-to-end encryption/, checked: false }).waitFor({ state: "detached" });
  await write(page, "Secret");
  for (const other of others) await other.locator(".bubble", { hasText: "Secret" }).waitFor();
}

/** Makes a video call in the caller's open conversation. */
export async function call(caller, ...others) {
  await press(caller, "Video call");
  for (const page of others) await press(page, "Answer");
  await together(caller, ...others);
}

/** Waits until the pages show no call, and checks that their devices are off. */
export async function over(...pages) {
  for (const page of pages) {
    await page.locator(".call-screen, .call-bar, .call-ringing").waitFor({ state: "detached" });
    assert.deepEqual(await capturing(page), []);
  }
}
