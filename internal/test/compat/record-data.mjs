// Writes a data fixture with the programs and the JavaScript SDK that scripts/release.sh has built in a release's checkout.
//
//   node record-data.mjs CHECKOUT FIXTURE.tar.gz         a standalone server
//   node record-data.mjs CHECKOUT FIXTURE.tar.gz PORT    three nodes with two shards, on the ports from PORT
import { execFileSync, spawn, spawnSync } from "node:child_process";
import { createHash, createHmac, randomUUID } from "node:crypto";
import { once } from "node:events";
import { cpSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { basename, join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { devices, until } from "./js-devices.mjs";
import { annotatedMessage, useAnnotations } from "./record-annotations.mjs";
import { recordBackups } from "./record-backups.mjs";
import { mockLiveKit, useCalls } from "./record-calls.mjs";
import { useControls } from "./record-controls.mjs";
import { recordDevices } from "./record-devices.mjs";
import { admin, distantFuture, mockFcm, seq, useFeatures } from "./record-features.mjs";
import { useLimits } from "./record-limits.mjs";
import { mockProvider } from "./record-moderator.mjs";
import { holdOverdue, mockApns, useRecords } from "./record-records.mjs";
import { useModeration, useRooms } from "./record-rooms.mjs";
import { tenantViews, useTenant } from "./record-tenant.mjs";

if (process.argv.length < 4) throw new Error("usage: node record-data.mjs CHECKOUT FIXTURE.tar.gz [PORT]");
const [checkout, fixture] = process.argv.slice(2, 4).map((path) => resolve(path));
const binary = join(checkout, "bin/parley");
const isCluster = process.argv.length > 4;
if (existsSync(fixture)) throw new Error(`${fixture} exists; a fixture is never recorded twice`);

const cwd = mkdtempSync(join(tmpdir(), "parley-"));
const run = (args, input) => execFileSync(binary, args, { cwd, input, encoding: "utf8" }).trim();
const users = ["ann", "bob", "cat", "dan"];
const expected = { key: "", reads: [], attachments: [], rooms: [], openCalls: [], limits: [], records: [], backupKey: "backup.key" };
const tokens = {};
// The addresses are stored in the raft logs, so the ports are below those that the system or other tests choose.
const peers = isCluster ? [0, 1, 2].map((i) => `127.0.0.1:${Number(process.argv[4]) + i}`) : undefined;
const directories = isCluster ? ["node1", "node2", "node3"] : ["data"];
const data = ["--data", directories[0]];
const mockFlags = [...(await mockFcm(cwd)), ...(await mockLiveKit(cwd)), ...(await mockApns(cwd))];
const withKey = ["--backup-key-file", expected.backupKey];
let servers = [];
let runs = 0;
let url;
let sdk;

async function launch(program, argumentsOf) {
  servers = directories.map((dir, i) => spawn(program, argumentsOf(dir, i), { cwd, stdio: ["ignore", "pipe", "inherit"] }));
  const urlOf = async (server) => {
    for await (const line of createInterface(server.stdout)) return line.replace("listening on ", "");
    throw new Error(`${server.spawnargs.join(" ")} has ended`);
  };
  const urls = await Promise.all(servers.map(urlOf));
  if (isCluster) await until("two placed shards", hasShards);
  for (const at of urls) await until(at, async () => (await fetch(`${at}/readyz`)).ok);
  url = urls[0];
}

function hasShards() {
  const { status, stdout } = spawnSync(binary, ["cluster", "status", "--json", "--peers", peers.join()], { encoding: "utf8" });
  const report = status === 0 ? JSON.parse(stdout) : {};
  return report.shards?.length === 2 && !report.steps?.length;
}

function start(...flags) {
  const args = ["serve", "--dev", "--listen", "127.0.0.1:0", "--partitions", "4", "--head-size", "1MiB", "--events", ...mockFlags];
  args.push("--audit=all", "--remind-after", "1m", "--room-rate=-1", "--name-claim", "name", ...flags);
  const shared = ["--shards", "2", "--media-store", "media", "--backup-location", "backup", ...withKey];
  const member = (i) => (isCluster ? ["--cluster-listen", peers[i], "--peers", peers.join(), ...shared] : []);
  return launch(binary, (dir, i) => [...args, "--data", dir, ...member(i)]);
}

const startSkewed = (offset, rules) =>
  launch(join(checkout, "bin/skewed"), (dir, i) => [offset, rules, dir, ...(isCluster ? [peers[i], peers.join()] : [])]);

/** A graceful stop flushes and deletes the write-ahead log, so a copy is kept for TestReleasedRules. */
function stop(signal) {
  if (!isCluster) cpSync(join(cwd, "data/wal"), join(cwd, `logs/${++runs}`), { recursive: true });
  for (const server of servers) server.kill(signal);
  return Promise.all(servers.map((server) => once(server, "exit")));
}

/** Gives the user a new token that is valid for `ttl` seconds, or for the server's default. */
async function renewToken(user, ttl) {
  const [name, tenant = 0] = user.split("@");
  tokens[user] = (await call("", "POST /v1/dev/token", { user: name, tenant: Number(tenant), ttl })).token;
}

async function signIn(...names) {
  for (const user of names) {
    await renewToken(user);
    await call(user, "GET /v1/profile"); // the first request creates the user
  }
}

/** Types lines into `parley chat`, which has the Go SDK, and returns what it printed. */
async function chat(user, directory, lines, wait = "2m") {
  writeFileSync(join(cwd, "token"), tokens[user]);
  const args = ["chat", "--as", user, "--token-file", "token", "--store", join(directory, user), "--wait", wait];
  const child = spawn(binary, [...args, "--url", `${url.replace("http", "ws")}/ws`], { cwd, stdio: ["pipe", "pipe", "inherit"] });
  child.stdin.end(`${lines.join("\n")}\n`);
  const [printed] = await Promise.all([child.stdout.toArray(), once(child, "exit")]);
  return printed.join("");
}

/** Sends a request such as "GET /v1/badge" as a user, or with the API key if the user is "". "@7" has the key for all tenants. */
async function request(user, route, body) {
  const [method, path] = route.split(" ");
  const headers = { Authorization: `Bearer ${user ? tokens[user] : expected.key}`, "Content-Type": "application/json" };
  if (user.startsWith("@")) Object.assign(headers, { Authorization: `Bearer ${expected.allTenantsKey}`, "Parley-Tenant": user.slice(1) });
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

async function create(user, body) {
  const { id } = await call(user, user ? "POST /v1/conversations" : "POST /v1/admin/conversations", body);
  return `/v1/conversations/${id}`;
}

async function send(user, to, body) {
  const sent = await call(user, user ? `POST ${to}/messages` : `POST ${admin(to)}/send`, body);
  return `${to}/messages/${sent.seq}`;
}

/** Returns a ticket for the upload of a text. */
async function ticketFor(user, to, content) {
  const file = { size: content.length, type: "text/plain" };
  const sha256 = createHash("sha256").update(content).digest("hex");
  return { ...(await call(user, `POST ${to}/media`, { ...file, sha256 })), file, sha256 };
}

/** Returns the file's ID and digest, and a message that has it. */
async function uploadFile(user, to, name) {
  const content = `attachment of ${name}\n`.repeat(100);
  const { url: path, media, file, sha256 } = await ticketFor(user, to, content);
  const upload = await fetch(url + path, { method: "PUT", headers: { "Content-Type": file.type }, body: content });
  if (!upload.ok) throw new Error(`upload: status ${upload.status}`);
  const body = { caption: name, files: [{ kind: "document", name: "notes.txt", ...file }] };
  return { media, sha256, message: { kind: "document", data: btoa(JSON.stringify(body)), media: [media] } };
}

const download = async (user, path) => (await fetch(url + (await call(user, `GET ${path}`)).url)).text();

/** Sends a file to a conversation that bob can read. */
async function attach(user, to, name) {
  const { media, sha256, message } = await uploadFile(user, to, name);
  expected.attachments.push({ user: "bob", path: `${to}/media/${media}`, sha256 });
  return send(user, to, message);
}

/** Uploads the start of a file with tus. */
async function beginUpload(user, conversation) {
  const content = Array.from({ length: 500 }, (_, i) => `line ${i}\n`).join("");
  const offset = 1500;
  const ticket = await ticketFor(user, conversation, content);
  const headers = { "Content-Type": "application/offset+octet-stream", "Tus-Resumable": "1.0.0", "Upload-Offset": "0" };
  const piece = await fetch(url + ticket.url, { method: "PATCH", headers, body: content.slice(0, offset) });
  if (piece.headers.get("Upload-Offset") !== String(offset)) throw new Error(`the first piece of an upload: status ${piece.status}`);
  return { user, conversation, content, offset };
}

/** Sends a request of the WebSocket protocol, always from the same device of the user. */
const socketRequest = (user, body, token) => sdk.request(user, createHash("md5").update(user).digest("hex"), body, token);

/** Connects with a token that has a name and the time of its issue, which those of the development endpoint lack. */
function connectNamed(user, name) {
  const [{ alg, kid, k }] = JSON.parse(readFileSync(join(cwd, directories[0], "dev.key"))).keys;
  const iat = Math.floor(Date.now() / 1000);
  const claims = { sub: user, name, iat, exp: iat + 3600 };
  const signed = [{ alg, kid }, claims].map((part) => Buffer.from(JSON.stringify(part)).toString("base64url")).join(".");
  const signature = createHmac("sha256", Buffer.from(k, "base64url")).update(signed).digest("base64url");
  return socketRequest(user, { sync: {} }, `${signed}.${signature}`);
}

const api = { request, call, create, send, signIn, renewToken, attach, uploadFile, download, socketRequest, connectNamed };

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
  await attach("ann", group, name);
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

const emitted = (type, conversation) =>
  until(`the event ${type}`, async () => {
    await sleep(2000);
    return (await outbox()).some((event) => event.type.includes(type) && event.data.conversation === basename(conversation));
  });

async function auditLog(query = "") {
  const page = await call("", `GET /v1/admin/audit?limit=200${query}`);
  return [...page.records, ...(page.cursor ? await auditLog(`&cursor=${encodeURIComponent(page.cursor)}`) : [])];
}

const audited = (operation, key) =>
  until(`the record ${operation}`, async () => (await auditLog()).some((r) => r.operation === operation && r.key_name === key));

/** Adds a moderator's audit records and a change of settings. Moderators rule out --dev, which a cluster without credentials needs. */
async function moderate(conversation) {
  const provider = await mockProvider();
  tokens.mod = provider.token;
  await start("--dev=false", "--edit-window", "24h", ...provider.flags);
  await call("mod", "POST /v1/admin/sign-in");
  await call("mod", `GET ${admin(conversation)}/messages`);
  await stop("SIGTERM");
}

async function changeKeys() {
  run(["key", "create", "temporary", "--scope", "read", ...data]);
  await audited("create-key", "temporary");
  run(["key", "revoke", /^(\S+).*temporary/m.exec(run(["key", "list", ...data]))[1], ...data]);
  await audited("revoke-key", "temporary");
}

/** Stores events and audit records that are two hours old, and messages that expire in a minute or two. Returns their conversation. */
async function writeBehind() {
  await startSkewed("-2h", "9"); // the oldest rules version that a server accepts
  expected.key = run(["key", "create", "fixture", "--scope", "tokens,users,conversations,messages,read,audit,holds", ...data]);
  await until("the API key", async () => (await request("", "GET /v1/admin/users")).status === 200);
  await signIn("ann", "bob");
  const group = await create("ann", { kind: "group", title: "From the past", members: ["bob"] });
  await call("ann", `PATCH ${group}`, { timer: 2 * 3600 + 80 });
  await annotatedMessage(group, api);
  await call("ann", `PATCH ${group}`, { timer: 0 });
  await signIn("eve");
  await send("", group, { from: "eve", notice: true, text: "in no list of notices, and erased later" });
  await stop("SIGTERM");
  return group;
}

/** Stores a message on hold whose timer has run out. */
async function writeOverdue() {
  await startSkewed("-2h", "0");
  await signIn("ann", "bob");
  expected.overdue = await holdOverdue(api);
  await stop("SIGTERM");
}

/** Fills tenant 7 with a key for all tenants. A standalone server also exports it. Returns the reads that are to be recorded. */
async function writeTenant() {
  const scopes = "tokens,users,conversations,messages,read,holds";
  expected.allTenantsKey = run(["key", "create", "all", "--all-tenants", "--scope", scopes, ...data]);
  await until("the key for all tenants", async () => (await request("@7", "GET /v1/admin/users")).status === 200);
  const reads = await useTenant(api);
  if (!isCluster) {
    run(["admin", "export-tenant", "export", "--tenant", "7", "--url", url, "--key", expected.allTenantsKey]);
    expected.export = await tenantViews(api);
  }
  return reads;
}

/** Stores timestamps that are in the future. Returns the conversation that has them. */
async function writeAhead() {
  await startSkewed("15m", "0");
  await signIn("ann", "bob");
  const group = await create("ann", { kind: "group", title: "From the future", members: ["bob"] });
  await send("bob", group, { text: "sent with a wrong clock" });
  await stop("SIGTERM");
  return group;
}

/** Waits until the backup has the cluster's log up to now. */
function shipped() {
  const now = Date.now();
  const reached = () =>
    /\d{4}-\d\d-\d\dT[\d:]+Z/.exec(
      run(["backup", "list", "backup", ...withKey])
        .split("\n")
        .at(-1),
    )?.[0];
  return until("the shipped log", () => Date.parse(reached()) > now);
}

async function recordReads(chats, others, reads, encrypted) {
  expected.reads = [];
  for (const user of users) {
    for (const path of ["profile", "devices", "badge", "conversations", "conversations?archived=true"]) await record(user, `/v1/${path}`);
    for (const chat of Object.values(chats)) {
      if (!(await record(user, chat)).id) continue; // no member
      for (const path of ["/members", "/invitations"]) await record(user, chat + path);
      await recordMessages(user, chat);
    }
  }
  for (const [user, path] of reads) await record(user, path);
  for (const path of ["reports", ...others.map((user) => `users/${user}`)]) await record("", `/v1/admin/${path}`);
  for (const chat of Object.values(chats)) await recordMessages("", admin(chat));
  for (const [user, id] of encrypted) {
    for (const path of ["", "/members"]) await record(user, `/v1/conversations/${id}${path}`);
    await recordMessages(user, `/v1/conversations/${id}`);
  }
  expected.events = await outbox();
}

async function write() {
  run(["backup", "keygen", expected.backupKey]);
  const past = await writeBehind();
  await writeOverdue();
  const future = await writeAhead();
  await start();
  if (isCluster) run(["backup", "create", "backup", ...data, ...withKey]); // from here on the cluster ships its log
  run(["clock", "repair", ...data]);
  await signIn(...users, "eve", "gus", "kim", "pat");
  await stop("SIGTERM");
  await start("--audit-retention", "1h", "--events-retention", "1h");
  sdk = await devices(checkout, cwd, url);
  await call("", "POST /v1/admin/users", { users: [...users, "eve"].map((user) => ({ user, name: user.toUpperCase() })) });
  const chats = {
    direct: await create("ann", { kind: "direct", peer: "bob" }),
    group: await create("ann", { kind: "group", title: "Team", members: ["bob", "cat", "dan", "eve"] }),
    channel: await create("ann", { kind: "channel", title: "News" }),
    blocked: await create("cat", { kind: "direct", peer: "dan" }),
    past,
    future,
    overdue: expected.overdue.group,
  };
  const others = ["ann", "eve", "max"];
  const reads = [];
  async function features(name) {
    for (const use of [useFeatures, useControls, useAnnotations, useRooms, useModeration, useLimits, useRecords, useCalls]) {
      const used = await use(name, api);
      for (const [title, path] of Object.entries(used.chats)) chats[`${title} ${name}`] = path;
      others.push(...used.users);
      reads.push(...used.reads);
      if (used.room) expected.rooms.push(used.room);
      if (used.limits) expected.limits.push(used.limits);
      if (used.records) expected.records.push(used.records);
      if (used.openCall) expected.openCalls.push(used.openCall);
    }
  }
  await call("bob", `POST /v1/invitations/${(await call("ann", `POST ${chats.channel}/invitations`, {})).code}/join`);
  run(["chat", "--as", "ann", "--url", `${url.replace("http", "ws")}/ws`, "--to", "bob"], "from a device\n");
  await send("eve", chats.group, { text: "by a user who is erased later" });
  const oldest = await converse("segment", chats);
  await call("eve", `PUT ${await send("ann", chats.group, { text: "loses a reaction" })}/reaction`, { emoji: "👍" });
  await call("eve", `POST ${chats.group}/reports`, { messages: [seq(await send("bob", chats.group, { text: "spam" }))], reason: "erased" });
  const history = Array.from({ length: 250 }, (_, i) => ({ from: "ann", at: "2024-05-01T12:00:00Z", text: `imported ${i}` }));
  await call("", `POST ${admin(chats.channel)}/messages`, { messages: history });
  await call("ann", `PUT ${chats.group}/members/bob/role`, { role: "admin" });
  await call("ann", `PATCH ${chats.group}/preferences`, { pinned: true, muted_until: distantFuture });
  await call("cat", "PATCH /v1/profile", { hide_reads: true, last_seen_to: "nobody" });
  await send("dan", chats.blocked, { text: "before the block" });
  await call("cat", "PUT /v1/blocks/dan");
  await features("segment");
  if (!isCluster) expected.plainBackup = run(["backup", "create", "backup", ...data]).split(/\s/)[1];
  await stop("SIGTERM"); // flushes the log into segments

  if (!isCluster) await moderate(chats.group);
  await start("--dev-on-production-data", ...withKey);
  sdk = await devices(checkout, cwd, url);
  await changeKeys();
  await converse("backup", chats);
  await features("backup");
  reads.push(...(await writeTenant()));
  expected.backups = await recordBackups({ sdk, chat, call });
  const encrypted = [["kim", expected.backups.conversation]];
  run(["backup", "create", "backup", ...data, ...withKey]);
  if (!isCluster) {
    expected.devices = await recordDevices({ sdk, chat, call });
    encrypted.push(["gus", expected.devices.secret], ["gus", expected.devices.direct]);
  }
  await converse("log", chats);
  await features("log");
  await call("ann", `PATCH ${oldest}`, { text: "in a segment, edited in the log" });
  await call("dan", `DELETE ${chats.group}/members/dan`);
  await send("dan", chats.blocked, { text: "after the block" });
  await call("bob", `PATCH ${chats.channel}/preferences`, { archived: true, marked_unread: true });
  await call("", "DELETE /v1/admin/users/eve?messages=true");
  chats.late = await create("bob", { kind: "group", title: "Only in the log", members: ["cat"] });
  await send("cat", chats.late, { text: "last message" });

  await sleep(60_000); // --remind-after
  await emitted("conversation.unread", chats.late);
  await emitted("expired", past); // reads hide the messages before the command that removes them
  await until("the end of erasures and purges", async () => {
    const before = JSON.stringify(expected);
    await sleep(5000);
    await recordReads(chats, others, reads, encrypted);
    return JSON.stringify(expected) === before;
  });
  expected.audit = await auditLog();
  expected.peers = peers;
  expected.conversations = [chats.direct, chats.group, chats.channel, chats.future].map((path) => ({ user: "ann", path }));
  expected.conversations.push({ user: "bob", path: chats.late });
  if (isCluster) await shipped();
  else expected.upload = await beginUpload("ann", chats.group); // a cluster keeps none across a restart
  await stop("SIGKILL"); // leaves the log unflushed
  if (!isCluster) {
    run(["backup", "log", "backup", "--once", ...withKey]);
    await chat("gus", "devices", ["/to plain", "draft of gus", "/to work", "/poll Queued? | Yes | No"], "1s");
  }
}

try {
  await write();
  writeFileSync(join(cwd, "expected.json"), JSON.stringify(expected));
  const files = [...directories, ...(isCluster ? ["media"] : ["logs", "devices", "export"]), "backup", expected.backupKey];
  files.push("expected.json");
  execFileSync("tar", ["--owner=0", "--group=0", "--numeric-owner", "--hard-dereference", "--exclude=*.sock", "-czf", fixture, ...files], {
    cwd,
  });
} finally {
  for (const server of servers) server.kill("SIGKILL");
  rmSync(cwd, { recursive: true, maxRetries: 5 });
}
