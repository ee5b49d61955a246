// The conditions under which the examples are tested: a network's latency, and user IDs that are not names.
import { createHash } from "node:crypto";
import { once } from "node:events";
import { connect, createServer } from "node:net";

/** The time that the proxy adds to a round trip. */
export const latencyMs = 40;

/** Starts a TCP proxy with latency in front of a port on loopback. */
export async function withLatency(target) {
  const sockets = new Set();
  function forward(from, to) {
    const later = (action) => setTimeout(action, latencyMs / 2); // timers of one duration keep their order
    sockets.add(from);
    from.on("data", (data) => later(() => to.write(data)));
    from.on("error", () => from.destroy());
    from.on("close", () => {
      sockets.delete(from);
      later(() => to.end());
    });
  }
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: "127.0.0.1", port: target, noDelay: true });
    forward(client, server);
    forward(server, client);
  });
  await once(proxy.listen(0, "127.0.0.1"), "listening");
  const { port } = proxy.address();
  function close() {
    proxy.close();
    for (const socket of sockets) socket.destroy();
  }
  return { port, url: `http://127.0.0.1:${port}`, socket: `ws://127.0.0.1:${port}/ws`, close };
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
