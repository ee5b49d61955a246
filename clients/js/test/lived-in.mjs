// An account in its second year, for tests and benchmarks of the SDK and the messenger. lived-in.d.mts describes it.
import assert from "node:assert/strict";
import { execFileSync } from "node:child_process";
import { createHash, createHmac, randomUUID } from "node:crypto";
import { readFileSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import WebSocket from "ws";
import { until } from "../../../web/test/wait.mjs";

const givenNames = ["Amara", "Bruno", "Chen", "Dalia", "Emil", "Farah", "Gustav", "Hana", "Ivan", "Júlia", "Kofi"];
const familyNames = ["Okafor", "Lindqvist", "Tanaka", "Haddad", "Moreau", "Novak", "Silva"];
const topics = ["The parcel has not arrived yet", "Could you check the refund for this order?", "The invoice has the old address"];
const pixel = Buffer.from("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNkYPhfDwAChwGA60e6kgAAAABJRU5ErkJggg==", "base64");
const photo = { kind: "image", name: "parcel.png", type: "image/png", width: 400, height: 300 };
const contract = { kind: "document", name: "contract.pdf", type: "application/pdf" };

const base64 = (data, encoding) => Buffer.from(data, encoding).toString("base64");
const times = (count, f) => Array.from({ length: count }, (_, i) => f(i));

/** Calls `f` for each item, 64 at a time, which stays within the server's limits for one user. */
async function each(items, f) {
  const results = [];
  for (let at = 0; at < items.length; at += 64) {
    const [some] = await Promise.all([Promise.all(items.slice(at, at + 64).map((item, i) => f(item, at + i))), sleep(4)]);
    results.push(...some);
  }
  return results;
}

/** A user's raw connection, which is much cheaper than a client. */
class Socket {
  #waiting = new Map();
  #numbers = new Map();
  #lastId = 0;

  static async open({ address, data }, user) {
    const [key] = JSON.parse(readFileSync(`${data}/dev.key`, "utf8")).keys;
    const claims = { sub: user, exp: Math.floor(Date.now() / 1000) + 7_200, jti: randomUUID() };
    const signed = [{ alg: "HS256", kid: key.kid }, claims].map((p) => Buffer.from(JSON.stringify(p)).toString("base64url")).join(".");
    const token = `${signed}.${createHmac("sha256", Buffer.from(key.k, "base64url")).update(signed).digest("base64url")}`;
    const ws = new WebSocket(`ws://${address}/ws`, ["parley.v1.json", `parley.token.${token}`], { perMessageDeflate: false });
    const s = Object.assign(new Socket(), { ws, address });
    ws.on("message", (payload) => {
      for (const line of String(payload).match(/^\{\s*"(replyTo|welcome)".*/gm) ?? []) {
        const m = JSON.parse(line);
        s.#waiting.get(m.replyTo ?? 0)(m);
      }
    });
    ws.on("close", (code) => s.#waiting.forEach((answer) => answer({ error: `closed with ${code}` })));
    s.stream = (await s.#reply(0)).welcome.stream;
    return s;
  }

  async #reply(id) {
    const m = await new Promise((resolve) => this.#waiting.set(id, resolve));
    this.#waiting.delete(id);
    return m;
  }

  /** Repeats a request that a busy server has refused, and the sends that followed it. */
  async ask(type, id, fields) {
    const attempt = () => {
      this.ws.send(`${JSON.stringify({ id: ++this.#lastId, [type]: { ...(id && { conversation: base64(id, "hex") }), ...fields } })}\n`);
      return this.#reply(this.#lastId);
    };
    const m = await until(type, attempt, ({ error }) => !["overloaded", "retry_in_order"].includes(error?.name));
    assert.equal(m.error, undefined, `${type}: ${JSON.stringify(m.error)}`);
    return m;
  }

  async create(fields) {
    return Buffer.from((await this.ask("create", "", fields)).state.conversation, "base64").toString("hex");
  }

  async send(id, fields) {
    const number = (this.#numbers.get(id) ?? 0) + 1;
    this.#numbers.set(id, number);
    return Number((await this.ask("send", id, { stream: this.stream, number, kind: "KIND_TEXT", ...fields })).sent.seq);
  }

  async sendFile(id, file) {
    const { type, kind } = file;
    const { ticket } = await this.ask("upload", id, {
      size: pixel.length,
      type,
      sha256: createHash("sha256").update(pixel).digest("base64"),
    });
    const put = await fetch(new URL(ticket.url, `http://${this.address}`), {
      method: "PUT",
      body: pixel,
      headers: { "Content-Type": type },
    });
    assert.ok(put.ok, await put.text());
    const data = base64(JSON.stringify({ caption: "", files: [{ ...file, size: pixel.length }] }));
    return this.send(id, { kind: `KIND_${kind.toUpperCase()}`, data, media: [ticket.media] });
  }

  read(id, read) {
    return this.ask("acknowledge", "", { marks: [{ conversation: base64(id, "hex"), delivered: read, read }] });
  }
}

async function asUser(server, user, f) {
  const s = await Socket.open(server, user);
  try {
    return await f(s);
  } finally {
    s.ws.close();
  }
}

async function createUsers({ address, data, binary }, users) {
  const create = ["key", "create", `k${Date.now()}`, "--scope", "users", "--data", data];
  const key = execFileSync(binary, create, { encoding: "utf8", stdio: "pipe" }).trim();
  const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };
  for (let at = 0; at < users.length; at += 100) {
    const body = JSON.stringify({ users: users.slice(at, at + 100) });
    const post = () => fetch(`http://${address}/v1/admin/users`, { method: "POST", headers, body });
    const response = await until("the new key takes effect", post, ({ status }) => status !== 401 && status !== 429);
    assert.ok(response.ok, await response.text());
  }
}

/** Fills the large group. Its oldest messages are the PDF and the rare word. */
async function fillTeam(s, id, user, count) {
  await s.sendFile(id, contract);
  let last = await s.send(id, { text: "Who has ordered the zeppelin?" });
  const write = async (n) => (await each(times(n, Number), (i) => s.send(id, { text: `${topics[i % 3]} (${last + i + 1})` }))).at(-1);
  for (let photos = 0; photos < 25; photos++) {
    await s.ask("edit", id, { seq: await write((count - 250) / 25 - 1), text: "This was edited" });
    last = await s.sendFile(id, photo);
  }
  const mention = (last = await s.send(id, { text: `@${user} can you take this one?`, mentions: [user] }));
  return { mention, last: await write(249) };
}

async function fillThreads(s, id, replies) {
  let last;
  for (let n = 1; n <= 20; n++) {
    const thread = await s.send(id, { text: `Incident ${n}` });
    last = (await each(times(replies, Number), (i) => s.send(id, { text: `Update ${i + 1}`, thread, threadOnly: true }))).at(-1);
  }
  return last;
}

export async function livedIn(server, scale, user = "agent", brief = false) {
  const [colleague, bot] = [`${user}-colleague`, `${user}-bot`];
  const customers = times(200 * scale, (i) => ({ user: `${user}-c${i}`, name: `${givenNames[i % 11]} ${familyNames[i % 7]}` }));
  const [oldCustomer, stranger] = [customers[0], customers.at(-1)];
  oldCustomer.name = "Zoë Quillfeather";
  stranger.name = "Zeno Quillfeather";
  await createUsers(server, [{ user, name: "Alex Agent" }, { user: colleague, name: "Casey" }, { user: bot, service: true }, ...customers]);
  const regulars = customers.slice(100 * scale, 105 * scale).map((c) => c.user);
  const writers = regulars.slice(0, 30);
  const marks = new Map();

  const chats = await asUser(server, colleague, async (s) => {
    const group = (title, ...others) => s.create({ title, members: [user, bot, ...others] });
    const tickets = await each(customers.slice(0, 50 * scale), async (customer, i) => {
      const id = await group(`Ticket ${i + 1}`, customer.user);
      marks.set(id, await s.send(id, { text: topics[i % 3] }));
      return id;
    });
    const encrypted = await each(["Payroll", "Legal"], (title) => s.create({ title, members: [user] }));
    await each(encrypted, (id) => s.ask("describe", id, { encrypt: true }));
    const [team, threads] = [await group("Support team", ...writers), await group("Incidents")];
    await each(writers, (writer) => asUser(server, writer, (w) => w.send(team, { text: "Hello, everybody" })));
    marks.set(threads, await fillThreads(s, threads, Math.max((brief ? 8 : 20) * Math.min(scale, 10), 40)));
    const { mention, last } = await fillTeam(s, team, user, (brief ? 300 : 2_000) * scale);
    marks.set(team, last - 300 * scale);
    return { left: tickets.splice(45 * scale), tickets, encrypted, team, threads, mention };
  });

  const muted = chats.tickets.filter((_, i) => i % 10 === 5);
  await asUser(server, user, async (s) => {
    await each(regulars, async (peer) => {
      const id = await s.create({ peer });
      marks.set(id, await s.send(id, { text: "Is there anything else I can do for you?" }));
    });
    await each([...marks], ([id, seq]) => s.read(id, seq));
    await each(muted, (id) => s.ask("prefer", id, { muteUntil: String(Date.UTC(2200) * 1000) }));
    await each(chats.left, (id) => s.ask("changeMembers", id, { remove: [user] }));
  });

  const write = (ids, fields) => asUser(server, colleague, (s) => each(ids, (id) => s.send(id, { text: "Is there any news?", ...fields })));
  return { ...chats, user, colleague, muted, regulars, oldCustomer, stranger, commonWord: "refund", rareWord: "zeppelin", write };
}
