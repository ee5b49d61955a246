// A client in an actor's process, with the methods of `HostClient`. All of them are asynchronous.
import { mkdirSync } from "node:fs";

function withTick(conversation) {
  return conversation && { ...conversation, tick: (seq) => conversation.ticks.find(({ from, to }) => from <= seq && seq <= to)?.tick };
}

/** Returns an object on which every missing member is a remote method. */
function proxy(members, call) {
  return new Proxy(members, {
    get: (target, name) =>
      name in target || name === "then" || typeof name !== "string" ? target[name] : (...args) => call(name, ...args),
  });
}

/**
 * Opens a client. `on` also replays the events that arrived before the first listeners could be added.
 *
 * @param {import("./process.mjs").ActorProcess} actor
 * @param {object} options `HostOptions`.
 */
export async function openRemote(actor, { token, device, encryption = false, ...options }) {
  const listeners = [];
  const deliver = (event) => listeners.forEach(([type, listener]) => (type === event.type || type === "*") && listener(event));
  let early = [];
  const name = actor.register({ token: async () => token(), event: (event) => (early ? early.push(event) : deliver(event)) });
  const call = (method, ...args) => actor.call(name, method, args);
  mkdirSync(options.directory, { recursive: true });
  await call("open", { ...options, encryption, deviceName: device.name, platform: device.platform });
  setImmediate(() => {
    const events = early;
    early = undefined;
    events.forEach(deliver);
  });
  return proxy(
    {
      actor,
      name,
      /** The type "*" matches every event. */
      on: (type, listener) => void listeners.push([type, listener]),
      get connection() {
        return call("state").then((state) => state.connection);
      },
      encryption: proxy({}, (method, ...args) => call(`encryption.${method}`, ...args)),
      push: proxy({}, (method, ...args) => call(`push.${method}`, ...args)),
      conversation: async (id) => withTick(await call("conversation", id)),
      send: (id, body, extras) =>
        typeof body === "string" ? call("send", id, body, extras) : call("sendData", id, body.kind, body.data, extras),
      upload: (id, file, { type } = {}) =>
        file.path === undefined ? call("uploadBytes", id, file, type) : call("upload", id, file.path, type),
      reconnect: () => void call("reconnect").catch(() => {}), // the client may be closing
    },
    call,
  );
}
