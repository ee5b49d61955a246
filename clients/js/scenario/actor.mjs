// An actor: a device of a user, with the SDK that is tested. It does what an app
// does: it takes events, and shows what they bring.
import { marker } from "../../../web/test/strict.mjs";
import { showMore, showPolicy, showPoll } from "./amend.mjs";

/** How long an actor waits before it tries to connect again, as one does who has a button for it. */
const reconnectAfter = 50;

export class Actor {
  constructor(player, name, actor) {
    this.player = player;
    this.name = name;
    this.user = actor.user;
    this.actor = actor;
    this.reset();
  }

  /** Forgets what was shown. */
  reset() {
    this.received = new Map(); // by conversation: {seq, text} as events brought them since it was opened
    this.restored = new Map(); // by conversation: from where
    this.drafts = new Map(); // by id, as told last
    this.presences = new Map(); // by user, as told last
    this.typing = new Map(); // by conversation: a set of who writes there
    this.fault = undefined; // what no SDK may do
    this.changed = () => {}; // is called at each event
  }

  /** Opens the device: the one that was closed, or a fresh one. */
  async open(fresh) {
    if (this.client !== undefined) throw new Error(`${this.name} is open`);
    const { stage, subprotocol, sdk } = this.player;
    const again = this.store !== undefined;
    if (fresh || !again) this.store = sdk.newStore(this.player.directory);
    const { url } = await stage.actor(this.name);
    this.reset();
    this.client = await sdk.open(this.store, {
      url, subprotocol, device: { name: this.name, platform: "scenario" }, encryption: this.actor.encryption === true,
      token: (ms = this.actor.tokenMs ?? 3_600_000) => stage.token(this.user, ms),
      ...(this.actor.catchUp > 0 ? { catchUpMax: this.actor.catchUp } : {}),
    }, again);
    for (const name of ["connection", "conversation", "messages", "amended", "draft", "gone", "restored", "presence", "typing", "trouble", "stopped"]) {
      this.client.on(name, (event) => this.take(event));
    }
    this.take({ type: "connection", connection: await this.client.connection });
  }

  /** Closes the device. Its store stays. */
  async close() {
    if (this.client === undefined) throw new Error(`${this.name} is not open`);
    const client = this.client;
    this.client = undefined;
    clearTimeout(this.again);
    await client.close();
  }

  take(event) {
    switch (event.type) {
      case "connection":
        clearTimeout(this.again);
        if (event.connection.status === "offline") {
          this.again = setTimeout(() => this.client?.reconnect(), reconnectAfter);
        }
        break;
      case "messages":
        this.takeMessages(event);
        break;
      case "amended":
        this.takeAmended(event);
        break;
      case "draft":
        this.drafts.set(event.draft.id, event.draft);
        break;
      case "presence":
        this.presences.set(event.presence.user, event.presence);
        break;
      case "typing": {
        const users = this.typing.get(event.id) ?? new Set();
        this.typing.set(event.id, users);
        if (event.active) users.add(event.user);
        else users.delete(event.user);
        break;
      }
      case "restored":
        this.restored.set(event.id, event.from);
        this.received.set(event.id, (this.received.get(event.id) ?? []).filter((l) => l.seq < event.from));
        break;
      case "trouble":
        this.fault ??= `${this.name} is told of trouble: ${event.error.code}: ${event.error.message}`;
        break;
    }
    this.changed();
  }

  /** Adds messages to what is shown. They come in order, none twice. */
  takeMessages({ id, items }) {
    const shown = this.received.get(id) ?? [];
    for (const m of items) {
      if (m.type !== "message") continue;
      const [last, next] = [shown.at(-1), { seq: m.seq, text: show(m) }];
      if (last !== undefined && last.seq >= next.seq) {
        this.fault ??= `${marker}${this.name} received ${next.seq} ${JSON.stringify(next.text)} after ${last.seq} ${JSON.stringify(last.text)}`;
      }
      shown.push(next);
    }
    this.received.set(id, shown);
  }

  /** Changes what is shown. */
  takeAmended({ id, items }) {
    let shown = this.received.get(id) ?? [];
    for (const m of items) {
      if (m.type === "message") shown = shown.map((l) => (l.seq === m.seq ? { seq: l.seq, text: show(m) } : l));
      else shown = shown.filter((l) => l.seq < m.from || l.seq > m.to);
    }
    this.received.set(id, shown);
  }
}

/** How many bytes of a text are shown; of more, the ends. */
const wholeMax = 300;

/** Writes a message as a scenario does. */
export function show(m) {
  if (m.event !== undefined) return `* ${m.from} ${showEvent(m.event)}`;
  let text = m.poll ? showPoll(m.poll) : m.text ?? (m.deleted ? "" : `<${showData(m)}>`);
  const bytes = Buffer.byteLength(text);
  if (bytes > wholeMax) {
    const points = Array.from(text);
    text = `${points.slice(0, 10).join("")}…${points.slice(-10).join("")} (${bytes} bytes)`;
  }
  return `${m.from}: ${text}${showMore(m)}`;
}

function showData(m) {
  if (m.unreadable !== undefined) return m.waiting ? "waiting" : m.unreadable;
  return m.kind === "document" ? `file ${Buffer.from(m.data)}` : m.kind;
}

function showEvent(e) {
  const users = e.users.join(", ");
  switch (e.type) {
    case "created":
      return `created ${e.title}` + (users === "" ? "" : ` with ${users}`);
    case "role":
      return `made ${users} ${e.role}`;
    case "left":
      return "left";
    case "renamed":
      return `named it ${e.title}`;
    case "described":
      return "described it";
    case "policy":
      return `set the policy ${showPolicy(e.policy).join(" ") || "none"}`;
    case "joined":
      return "joined";
    case "encrypted":
      return "encrypted it";
    case "pinned":
    case "unpinned":
      return `${e.type} ${e.seq}`;
    case "frozen":
      return "froze it";
    case "unfrozen":
      return "unfroze it";
  }
  return `${e.type} ${users}`;
}
