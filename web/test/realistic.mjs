// The conditions under which the examples are tested: a network's latency and faults, and user IDs that are not names.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

/** The time that the proxy adds to a round trip. */
export const latencyMs = 40;

/** One direction of a link, which all connections share. */
class Direction {
  bytes = 0;
  #freeAt = 0;

  /** Resolves once so many bytes have passed. */
  async pass(size, link) {
    if (link.rate < Infinity) {
      this.#freeAt = Math.max(this.#freeAt, performance.now() - 20) + (size * 1000) / link.rate; // timers are late
      if (this.#freeAt > performance.now()) await sleep(this.#freeAt - performance.now());
    }
    while (link.stalled) await sleep(10);
  }
}

/**
 * Starts a TCP proxy with latency in front of a port on loopback. A test can change `link` at any time: `rate` is in bytes per second
 * each way, `dropEvery` cuts all connections after so many bytes, and `stalled` holds everything back.
 */
export async function withLatency(target, conditions = {}) {
  const link = { latency: latencyMs, rate: Infinity, dropEvery: Infinity, stalled: false, ...conditions };
  const [sockets, up, down] = [new Set(), new Direction(), new Direction()];
  let sinceDrop = 0;
  function drop() {
    sinceDrop = 0;
    for (const socket of sockets) socket.destroy();
  }
  function forward(from, to, direction) {
    const later = (action) => (link.latency ? setTimeout(action, link.latency / 2) : action()); // timers of one duration keep their order
    let passing = Promise.resolve();
    async function pass(data) {
      const step = Math.max(link.rate / 50, 256);
      for (let at = 0; at < data.length && !to.destroyed; at += step) {
        const part = data.subarray(Math.floor(at), Math.floor(at + step));
        await direction.pass(part.length, link);
        direction.bytes += part.length;
        sinceDrop += part.length;
        if (sinceDrop >= link.dropEvery) drop();
        later(() => to.write(part));
      }
      from.resume();
    }
    sockets.add(from);
    from.on("data", (data) => {
      from.pause();
      passing = passing.then(() => pass(data));
    });
    from.on("error", () => from.destroy());
    from.on("close", () => {
      sockets.delete(from);
      void passing.then(() => later(() => to.end()));
    });
  }
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: "127.0.0.1", port: target, noDelay: true });
    forward(client, server, up);
    forward(server, client, down);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address();
  function close() {
    link.stalled = false;
    proxy.close();
    drop();
  }
  return { port, url: `http://127.0.0.1:${port}`, socket: `ws://127.0.0.1:${port}/ws`, close, link, drop, up, down };
}

/** Returns the UUID that stands for a sample user. */
export function uuidOf(user) {
  const hex = createHash("sha256").update(user).digest("hex");
  return hex.replace(/(.{8})(.{4})(.{3})(.{3})(.{12}).*/, "$1-$2-4$3-8$4-$5");
}

/** Replaces sample users by their UUIDs in source text: in strings, as keys of objects, and after `user=`. */
export function withUUIDs(source, users) {
  const names = users.join("|").replaceAll(".", "\\.");
  return source
    .replace(new RegExp(`(?<=(?<!=)")(?:${names})(?=")|(?<=user=)(?:${names})\\b`, "g"), (user) => uuidOf(user))
    .replace(new RegExp(`(?<=[{,] )(?:${names})(?=: ")`, "g"), (user) => `"${uuidOf(user)}"`);
}
