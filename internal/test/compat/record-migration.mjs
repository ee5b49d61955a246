// Has a release start `parley admin migrate`, kills the command halfway, and archives the source and the data directory.
//
//   node record-migration.mjs CHECKOUT FIXTURE.tar.gz
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { createInterface } from "node:readline";
import { until } from "./js-devices.mjs";
import { distantFuture } from "./record-features.mjs";

if (process.argv.length !== 4) throw new Error("usage: node record-migration.mjs CHECKOUT FIXTURE.tar.gz");
const [checkout, fixture] = process.argv.slice(2).map((path) => resolve(path));
if (existsSync(fixture)) throw new Error(`${fixture} exists; a fixture is never recorded twice`);

const binary = join(checkout, "bin/parley");
const cwd = mkdtempSync(join(tmpdir(), "parley-"));
const children = [];
const messageCount = 60;
const unstarted = "archive";

/** Three messages share each time, so that only their place in the file orders them. */
const timeOf = (i) => new Date(Date.UTC(2024, 4, 1, 12, Math.floor(i / 3))).toISOString();

const users = [
  { id: "u1", name: "Ann", picture: "https://example.com/ann.png", metadata: { team: "red" } },
  { id: "u2", name: "Bob" },
  { id: "u3", name: "Cat" },
  { id: "u4", name: "Dan", deactivated: true },
  { id: "u5", name: "Eve" },
  { id: "u6", name: "Bot", service: true },
];
const userMap = "source,subject\nu1,ann\nu2,bob\nu3,cat\nu4,dan\nu5,eve\nu6,bot\n";

const conversations = [
  {
    id: "team",
    title: "Team",
    description: "Has a former, a late and a banned member",
    picture: "https://example.com/team.png",
    metadata: { floor: 3 },
    members: [
      { user: "u1", role: "owner", pinned: true },
      { user: "u2", role: "admin", read_at: timeOf(15), muted: true },
      { user: "u3", history_from: timeOf(45), archived: true },
      { user: "u5", banned_until: distantFuture },
      "u6",
    ],
    authors: ["u1", "u2", "u4", "u6"],
  },
  { id: "pair", kind: "direct", members: ["u1", "u2"], authors: ["u1", "u2"] },
  {
    id: "stage",
    kind: "room",
    title: "Stage",
    public: true,
    admins_send: true,
    members: [{ user: "u1", role: "admin" }, "u2", { user: "u5", banned: true }],
    authors: ["u1", "u2", "u3"],
  },
  { id: unstarted, title: "Archive", frozen: true, truncated_at: "2024-01-01T00:00:00Z", members: ["u1", "u2"], authors: ["u1", "u2"] },
];

function writeLines(name, records) {
  writeFileSync(join(cwd, "source", name), records.map((record) => `${JSON.stringify(record)}\n`).join(""));
}

function attachment(name) {
  writeFileSync(join(cwd, "source/files", name), `attachment ${name}\n`.repeat(20));
  return { path: `files/${name}`, name, type: "text/plain" };
}

/** The kinds of message repeat, so that both halves of a conversation have each. */
function message({ id, authors }, i) {
  const base = { id: i + 1, from: authors[i % authors.length], at: timeOf(i), text: `${id} ${i + 1}: Grüße, 你好` };
  const twin = { from: "u1", text: "ok" }; // two messages with the same author, time and text
  const kinds = [
    () => twin,
    () => twin,
    () => ({ reactions: ["u1", "u2"].map((user) => ({ user, emoji: "👍" })) }),
    () => ({ thread: 3, thread_only: true }),
    () => ({ reply_to: i - 2 }), // a reply to a message of the current batch starts a new one, so that one ends near the middle
    () => ({ files: [attachment(`${id}-${i + 1}.txt`)] }),
    () => ({ text: `**${base.text}**`, markdown: true, mentions: ["u2"] }),
    () => ({ card: { type: "shop.order", status: "paid" }, metadata: { line: i + 1 } }),
    () => ({ deleted: true }),
    () => ({ text: undefined, kind: "ciphertext", data: btoa(`${id} ${i + 1}`) }),
    () => ({ forwarded: true, pinned: true }),
    () => ({ thread: 3 }),
  ];
  return { ...base, ...kinds[i % kinds.length]() };
}

function writeSource() {
  mkdirSync(join(cwd, "source/files"), { recursive: true });
  writeFileSync(join(cwd, "users.csv"), userMap);
  writeLines("users.jsonl", users);
  const records = conversations.map((c) => ({ ...c, authors: undefined, messages: `${c.id}.jsonl` }));
  writeLines("conversations.jsonl", records);
  for (const c of conversations) {
    const messages = Array.from({ length: messageCount }, (_, i) => message(c, i));
    writeLines(`${c.id}.jsonl`, messages);
  }
}

function start(args, env) {
  const child = spawn(binary, args, { cwd, env: { ...process.env, ...env }, stdio: ["ignore", "pipe", "inherit"] });
  children.push(child);
  return child;
}

async function urlOf(server) {
  for await (const line of createInterface(server.stdout)) return line.replace("listening on ", "");
  throw new Error("the server has ended");
}

/**
 * Passes requests on until each conversation is stuck. One is never created. In the others, the server stores the batch
 * that ends near the middle, and the command does not get the response.
 */
async function startProxy(url) {
  const imported = new Map();
  let stuck = 0;
  const proxy = createServer(async (request, response) => {
    const { method } = request;
    const body = Buffer.concat(await request.toArray());
    const path = request.url.split("?")[0];
    if (method === "POST" && path === "/v1/admin/conversations" && JSON.parse(body).external_id === unstarted) {
      stuck++;
      return;
    }
    const headers = Object.entries(request.headers).filter(([name]) => ["authorization", "content-type"].includes(name));
    const answer = await fetch(url + request.url, { method, headers, body: body.length > 0 ? body : undefined });
    const content = Buffer.from(await answer.arrayBuffer());
    if (method === "POST" && path.endsWith("/messages") && answer.ok) {
      imported.set(path, (imported.get(path) ?? 0) + JSON.parse(body).messages.length);
      if (imported.get(path) >= messageCount * 0.4) {
        stuck++;
        return;
      }
    }
    response.writeHead(answer.status, { "Content-Type": answer.headers.get("Content-Type") ?? "text/plain" }).end(content);
  });
  await once(proxy.listen(0, "127.0.0.1").unref(), "listening");
  return { url: `http://127.0.0.1:${proxy.address().port}`, allStuck: () => stuck >= conversations.length };
}

async function stop(child, signal) {
  child.kill(signal);
  await once(child, "exit");
}

try {
  writeSource();
  const server = start(["serve", "--dev", "--data", "data", "--listen", "127.0.0.1:0", "--partitions", "4", "--head-size", "1MiB"]);
  const url = await urlOf(server);
  const create = ["key", "create", "migration", "--scope", "users,conversations,messages,read", "--data", "data"];
  const key = execFileSync(binary, create, { cwd, encoding: "utf8" }).trim();
  await until("the API key", async () => (await fetch(`${url}/v1/admin/users`, { headers: { Authorization: `Bearer ${key}` } })).ok);

  const proxy = await startProxy(url);
  const args = ["admin", "migrate", "--from", "parley", "source", "--users", "users.csv", "--url", proxy.url];
  const migration = start(args, { PARLEY_KEY: key, TMPDIR: cwd });
  migration.stdout.pipe(process.stderr);
  await until("the middle of the migration", () => {
    if (migration.exitCode !== null) throw new Error("the migration has ended before it was stopped");
    return proxy.allStuck();
  });
  await stop(migration, "SIGKILL");
  await stop(server, "SIGTERM");

  writeFileSync(join(cwd, "expected.json"), JSON.stringify({ key }));
  const files = ["data", "source", "users.csv", "expected.json"];
  execFileSync("tar", ["--owner=0", "--group=0", "--numeric-owner", "--hard-dereference", "-czf", fixture, ...files], { cwd });
} finally {
  for (const child of children) child.kill("SIGKILL");
  rmSync(cwd, { recursive: true, maxRetries: 5 });
}
