// The actor protocol for a client with the TypeScript API. It imports nothing, so it also runs in Hermes and in a browser.

const edit = (c, id, seq, body, options) => c.edit(id, seq, body, options?.removeCard ? { card: null } : options);

const outgoingFile = ({ path, ...details }) => ({ ...details, file: { path } });

/** Calls whose name or arguments differ between `NativeApi` and `Client`. */
const adapted = {
  state: (c) => ({ user: c.user, device: c.device, connection: c.connection }),
  sendData: (c, id, kind, data, options) => c.send(id, { kind, data }, options),
  sendFile: (c, id, path, caption, details, options) => c.sendFile(id, { path }, { caption, ...details, ...options }),
  sendFileBytes: (c, id, data, caption, details, options) => c.sendFile(id, data, { caption, ...details, ...options }),
  sendFiles: (c, id, files, caption, options) => c.sendFiles(id, files.map(outgoingFile), { caption, ...options }),
  firstTimeline,
  edit,
  editData: edit,
  deleteRangeForMe: (c, ...args) => c.deleteForMe(...args),
  upload: (c, id, path, type) => c.upload(id, { path }, { type }),
  uploadBytes: (c, id, data, type) => c.upload(id, data, { type }),
  download: (c, id, media) => (c.download ? c.download(id, media) : fetchAttachment(c, id, media)),
  readNotification: (c, payload, texts) => c.readNotification(JSON.parse(payload), texts),
  mute: (c, id, until) => c.mute(id, until === undefined ? null : new Date(until)),
  silence: (c, id, user, until) => c.silence(id, user, until === undefined ? undefined : new Date(until)),
};

async function firstTimeline(client, id, options) {
  const timeline = client.timeline(id, options);
  const state = await new Promise((resolve) => timeline.subscribe(() => timeline.state.loading || resolve(timeline.state)));
  timeline.close();
  return state;
}

/** Downloads for a client that has no files. */
async function fetchAttachment(client, id, media) {
  const blob = await (await fetch(await client.url(id, media))).blob();
  return { type: blob.type, size: blob.size, bytes: new Uint8Array(await blob.arrayBuffer()) };
}

const dateFields = new Set(["closes", "expires", "since", "until"]);
const jsonFields = new Set(["metadata", "card"]);

/** Returns the ranges of a conversation's sequences that have the same receipt status. */
function ticksOf(conversation) {
  const ticks = [];
  for (let seq = 1; seq <= conversation.last; seq++) {
    const [tick, last] = [conversation.tick(seq), ticks[ticks.length - 1]];
    if (last?.tick === tick && last?.to === seq - 1) last.to = seq;
    else if (tick !== undefined) ticks.push({ from: seq, to: seq, tick });
  }
  return ticks;
}

/**
 * Returns the function that takes each line of input.
 *
 * @param {object} platform
 * @param {(options: object) => Promise<object>} platform.open Opens a client with `HostOptions`.
 * @param {(line: string) => void} platform.write Writes a line of output, given without its newline.
 * @param {(bytes: Uint8Array) => string} platform.toBase64
 * @param {(text: string) => Uint8Array} platform.fromBase64
 * @param {Function} platform.ParleyError The class of the SDK's typed errors.
 * @param {Record<string, Function>} platform.statics The methods without a client: `memory`, `eraseDirectory`, `repairDirectory`
 *   and `notificationOf`, whose payload is JSON text.
 */
export function createActor({ open, write, toBase64, fromBase64, ParleyError, statics }) {
  const clients = new Map();
  const writers = new Map();
  const tokenWaiters = new Map();
  const aborters = new Map();
  const cursors = [];

  function encode(value, key) {
    if (key === "duration") return Math.round(value * 1000);
    if (typeof value === "bigint") return String(value);
    if (typeof value !== "object" || value === null) return value;
    if (value instanceof Date) return Math.floor(value.getTime());
    if (value instanceof Uint8Array) return { $base64: toBase64(value) };
    if (Array.isArray(value)) return value.map((item) => encode(item));
    if (key === "cursor") return cursors.push(value); // it cannot be serialized
    if (jsonFields.has(key)) return JSON.stringify(value);
    const fields = {};
    for (const name of Object.keys(value)) fields[name] = encode(value[name], name);
    if (typeof value.tick === "function") fields.ticks = ticksOf(value);
    return fields;
  }

  function decode(key, value) {
    if (value === null) return undefined;
    if (jsonFields.has(key)) return JSON.parse(value);
    if (key === "cursor") return cursors[value - 1];
    if (key === "duration") return value / 1000;
    if (dateFields.has(key)) return new Date(value);
    return value.$base64 === undefined ? value : fromBase64(value.$base64);
  }

  const emit = (line) => write(JSON.stringify(encode(line)));

  async function openClient(name, { deviceName, platform, ...options }) {
    const waiters = [];
    tokenWaiters.set(name, waiters);
    const token = () =>
      new Promise((resolve) => {
        waiters.push(resolve);
        emit({ client: name, needToken: true });
      });
    const client = await open({ ...options, token, device: { name: deviceName, platform } });
    clients.set(name, client);
    void forward(name, client.events());
  }

  async function forward(name, events) {
    for (let next = await events.next(); !next.done; next = await events.next()) emit({ client: name, event: next.value });
  }

  async function run({ client: name, method, args = [] }) {
    if (statics[method]) return statics[method](...args);
    if (method === "open") return openClient(name, args[0]);
    const client = clients.get(name);
    switch (method) {
      case "close":
        clients.delete(name);
        writers.delete(name);
        return client.close();
      case "abortable":
        aborters.set(name, new AbortController());
        return run({ client: name, method: args[0], args: [...args.slice(1), { signal: aborters.get(name).signal }] });
      case "abort":
        return aborters.get(name)?.abort();
      case "replyStart":
        writers.set(name, client.streamReply(...args));
        return writers.get(name).seq;
      case "replyAppend":
        return writers.get(name).append(...args);
      case "replyFinish":
        return writers.get(name).finish();
    }
    if (adapted[method]) return adapted[method](client, ...args);
    const [group, member] = method.split(".");
    return member === undefined ? client[method](...args) : client[group][member](...args);
  }

  return (line) => {
    const request = JSON.parse(line, decode);
    if (request.token !== undefined) return tokenWaiters.get(request.client)?.shift()?.(request.token);
    return run(request).then(
      (result) => emit({ id: request.id, result }),
      (e) =>
        emit({
          id: request.id,
          error:
            e instanceof ParleyError
              ? { code: e.code, message: e.message, reason: e.reason }
              : { code: "untyped", message: String(e?.stack ?? e) },
        }),
    );
  };
}
