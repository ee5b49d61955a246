// Writes a data fixture with the bin/parley and the JavaScript SDK of a release's checkout. See README.md.
//
//   node record-data.mjs CHECKOUT DIR/data.tar.gz       a standalone server
//   node record-data.mjs CHECKOUT DIR/cluster.tar.gz    three nodes with two shards
import { execFileSync, spawn } from "node:child_process";
import { createHash, randomUUID } from "node:crypto";
import { once } from "node:events";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { until } from "./js-devices.mjs";
import { recordDevices } from "./record-devices.mjs";

if (process.argv.length !== 4) throw new Error("usage: node record-data.mjs CHECKOUT FIXTURE.tar.gz");
const [checkout, fixture] = process.argv.slice(2).map((path) => resolve(path));
const binary = join(checkout, "bin/parley");
const isCluster = basename(fixture) === "cluster.tar.gz";
if (existsSync(fixture)) throw new Error(`${fixture} exists; a fixture is never recorded twice`);

const cwd = mkdtempSync(join(tmpdir(), "parley-"));
const run = (args, input) => execFileSync(binary, args, { cwd, input, encoding: "utf8" }).trim();
const users = ["ann", "bob", "cat", "dan"];
const expected = { key: "", reads: [], attachments: [] };
const tokens = {};
// A member's address cannot change, so these are below the ports that the system or other tests choose.
const peers = isCluster ? ["127.0.0.1:7481", "127.0.0.1:7482", "127.0.0.1:7483"] : undefined;
const directories = isCluster ? ["node1", "node2", "node3"] : ["data"];
const data = ["--data", directories[0]];
let servers = [],
  url;

async function start() {
  const args = ["serve", "--dev", "--listen", "127.0.0.1:0", "--partitions", "4", "--head-size", "1MiB", "--events"];
  const member = (i) =>
    isCluster ? ["--cluster-listen", peers[i], "--peers", peers.join(), "--shards", "2", "--media-store", "media"] : [];
  servers = directories.map((dir, i) =>
    spawn(binary, [...args, "--data", dir, ...member(i)], { cwd, stdio: ["ignore", "pipe", "inherit"] }),
  );
  const urls = await Promise.all(servers.map(async (s) => (await once(createInterface(s.stdout), "line"))[0].replace("listening on ", "")));
  for (const at of urls) await until(at, async () => (await fetch(`${at}/readyz`)).ok);
  if (isCluster) await sleep(15_000); // the shards are split and placed; the tests check that there are two
  url = urls[0];
}

function stop(signal) {
  for (const server of servers) server.kill(signal);
  return Promise.all(servers.map((server) => once(server, "exit")));
}

/** Sends a request such as "GET /v1/badge" as a user, or with the API key if the user is "". */
async function request(user, route, body) {
  const [method, path] = route.split(" ");
  const headers = { Authorization: `Bearer ${user ? tokens[user] : expected.key}`, "Content-Type": "application/json" };
  if (path.startsWith("/v1/admin/")) headers["Idempotency-Key"] = randomUUID();
  const response = await fetch(url + path, { method, headers, body: JSON.stringify(body) });
  if (response.status === 429) {
    await sleep(1000);
    return request(user, route, body);
  }
  const text = await response.text();
  return { status: response.status, body: text ? JSON.parse(text) : null };
}

async function call(user, route, body) {
  const response = await request(user, route, body);
  if (response.status >= 300) throw new Error(`${route} as ${user}: ${JSON.stringify(response)}`);
  return response.body;
}

const create = async (user, body) => `/v1/conversations/${(await call(user, "POST /v1/conversations", body)).id}`;
const send = async (user, to, body) => `${to}/messages/${(await call(user, `POST ${to}/messages`, body)).seq}`;
const seq = (message) => Number(message.split("/").at(-1));

/** Uses every kind of write. The name marks the texts, and so shows where a lost one was stored. */
async function converse(name, { direct, group, channel }) {
  const first = await send("ann", direct, { text: `${name}: hello, Grüße, 你好 🌍` });
  await send("bob", direct, { text: `${name}: reply`, reply_to: seq(first), forwarded: true });
  await send("ann", direct, { kind: "ciphertext", data: "AAEC/f7/" });
  await call("ann", `PATCH ${first}`, { text: `${name}: edited` });
  await call("bob", `PUT ${first}/reaction`, { emoji: "👍" });
  await call("ann", `DELETE ${await send("ann", group, { text: `${name}: deleted for everyone` })}?everyone=true`);
  const hidden = await send("bob", group, { text: `${name}: hidden from cat` });
  const read = seq(await send("cat", group, { text: `${name}: mention`, mentions: ["ann"] }));
  await call("cat", `PUT ${group}/marks`, { read });
  await call("cat", `DELETE ${hidden}`);
  await call("bob", `PUT ${group}/marks`, { read: read - 1, delivered: read });
  await call("bob", `POST ${group}/reports`, { messages: [read], reason: name });
  await send("ann", channel, { text: `${name}: announcement` });
  await call("ann", `POST ${group}/invitations`, { uses: 5 });
  await call("ann", `PATCH ${group}`, { title: `Team ${name}`, description: name });
  await call("bob", "PATCH /v1/profile", { name: `Bob ${name}`, picture: `https://example.com/${name}.png` });

  const content = `attachment of ${name}\n`.repeat(100);
  const sha256 = createHash("sha256").update(content).digest("hex");
  const ticket = await call("ann", `POST ${group}/media`, { size: content.length, type: "text/plain", sha256 });
  const upload = await fetch(url + ticket.url, { method: "PUT", headers: { "Content-Type": "text/plain" }, body: content });
  if (!upload.ok) throw new Error(`upload: status ${upload.status}`);
  await send("ann", group, { kind: "document", data: btoa('{"files":[]}'), media: [ticket.media] });
  expected.attachments.push({ user: "bob", path: `${group}/media/${ticket.media}`, sha256 });
  return first;
}

async function record(user, path) {
  const response = await request(user, `GET ${path}`);
  expected.reads.push({ user, path, ...response });
  return response.body;
}

/** Records every page of a conversation, and the edit history of its messages. */
async function recordMessages(user, conversation) {
  for (let after = 0; ;) {
    const page = await record(user, `${conversation}/messages?after=${after}&limit=100`);
    for (const message of page.messages ?? []) {
      if (user && message.edited) await record(user, `${conversation}/messages/${message.seq}/edits`);
    }
    if (!(page.to > after && page.to < page.last)) return;
    after = page.to;
  }
}

async function outbox(cursor = "oldest") {
  const page = await call("", `GET /v1/admin/events?cursor=${encodeURIComponent(cursor)}`);
  return [...page.events, ...(page.more ? await outbox(page.cursor) : [])];
}

async function write() {
  await start();
  expected.key = run(["key", "create", "fixture", "--scope", "tokens,users,conversations,messages,read", ...data]);
  for (const user of [...users, "eve", "gus"]) tokens[user] = (await call("", "POST /v1/dev/token", { user })).token;
  await stop("SIGTERM");
  await start();
  await call("", "POST /v1/admin/users", { users: [...users, "eve"].map((user) => ({ user, name: user.toUpperCase() })) });
  const chats = {
    direct: await create("ann", { kind: "direct", peer: "bob" }),
    group: await create("ann", { kind: "group", title: "Team", members: ["bob", "cat", "dan", "eve"] }),
    channel: await create("ann", { kind: "channel", title: "News" }),
    blocked: await create("cat", { kind: "direct", peer: "dan" }),
  };
  await call("bob", `POST /v1/invitations/${(await call("ann", `POST ${chats.channel}/invitations`, {})).code}/join`);
  run(["chat", "--as", "ann", "--url", `${url.replace("http", "ws")}/ws`, "--to", "bob"], "from a device\n");
  await send("eve", chats.group, { text: "by a user who is erased later" });
  const oldest = await converse("segment", chats);
  const history = Array.from({ length: 250 }, (_, i) => ({ from: "ann", at: "2024-05-01T12:00:00Z", text: `imported ${i}` }));
  await call("", `POST ${chats.channel.replace("/v1", "/v1/admin")}/messages`, { messages: history });
  await call("ann", `PUT ${chats.group}/members/bob/role`, { role: "admin" });
  await call("ann", `PATCH ${chats.group}/preferences`, { pinned: true, muted_until: "2200-01-01T00:00:00Z" });
  await call("cat", "PATCH /v1/profile", { hide_reads: true, last_seen_to: "nobody" });
  await send("dan", chats.blocked, { text: "before the block" });
  await call("cat", "PUT /v1/blocks/dan");
  await stop("SIGTERM"); // flushes the log into segments

  await start();
  await converse("backup", chats);
  if (!isCluster) run(["backup", "create", "backup"]);
  const { devices, queueDraft } = await recordDevices({ checkout, binary, cwd, url, token: tokens.gus });
  await converse("log", chats);
  await call("ann", `PATCH ${oldest}`, { text: "in a segment, edited in the log" });
  await call("dan", `DELETE ${chats.group}/members/dan`);
  await send("dan", chats.blocked, { text: "after the block" });
  await call("bob", `PATCH ${chats.channel}/preferences`, { archived: true, marked_unread: true });
  await call("", "DELETE /v1/admin/users/eve?messages=true");
  chats.late = await create("bob", { kind: "group", title: "Only in the log", members: ["cat"] });
  await send("cat", chats.late, { text: "last message" });

  await sleep(5000); // the erasure finishes, and last-seen times are stored
  for (const user of users) {
    for (const path of ["profile", "devices", "badge", "conversations", "conversations?archived=true"]) await record(user, `/v1/${path}`);
    for (const chat of Object.values(chats)) {
      for (const path of ["", "/members", "/invitations"]) await record(user, chat + path);
      await recordMessages(user, chat);
    }
  }
  for (const path of ["reports", "users/ann", "users/eve"]) await record("", `/v1/admin/${path}`);
  for (const chat of Object.values(chats)) await recordMessages("", chat.replace("/v1", "/v1/admin"));
  for (const id of [devices.secret, devices.direct]) {
    for (const path of ["", "/members"]) await record("gus", `/v1/conversations/${id}${path}`);
    await recordMessages("gus", `/v1/conversations/${id}`);
  }
  Object.assign(expected, { peers, devices, events: await outbox() });
  expected.conversations = [
    ["ann", chats.direct],
    ["ann", chats.group],
    ["ann", chats.channel],
    ["bob", chats.late],
  ].map(([user, path]) => ({ user, path }));
  if (isCluster) run(["backup", "create", "backup", ...data]); // a cluster ships no log
  await stop("SIGKILL"); // leaves the log unflushed
  if (!isCluster) run(["backup", "log", "backup", "--once"]);
  await queueDraft();
}

try {
  await write();
  writeFileSync(join(cwd, "expected.json"), JSON.stringify(expected, null, 1));
  const files = [...directories, ...(isCluster ? ["media"] : []), "backup", "devices", "expected.json"];
  execFileSync("tar", ["--owner=0", "--group=0", "--numeric-owner", "--hard-dereference", "--exclude=oli", "-czf", fixture, ...files], {
    cwd,
  });
} finally {
  for (const server of servers) server.kill("SIGKILL");
  rmSync(cwd, { recursive: true });
}
