// Runs the marketplace guide's programs, and the same scenarios in each language, from the built packages against a real server.
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { createHmac, generateKeyPairSync, randomBytes } from "node:crypto";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { promisify } from "node:util";
import { withLatency, withUUIDs } from "../../../web/test/realistic.mjs";
import { binary, freePort, startServer } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { install, root } from "./project.mjs";
import { startProxy } from "./proxy.mjs";

const directory = mkdtempSync(join(tmpdir(), "parley-server-sdks-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const options = install(directory);
cpSync(`${root}clients/server/test/testdata`, directory, { recursive: true });
const run = async (program, ...args) => (await promisify(execFile)(program, args, options)).stdout.trim();

function write(name, content) {
  writeFileSync(join(directory, name), content, { mode: 0o600 });
  return join(directory, name);
}

async function commandFor(file) {
  if (!file.endsWith(".go")) return [file.endsWith(".py") ? "python3" : process.execPath, file];
  await run("go", "build", "-ldflags=-s -w", "-o", "program", file);
  return ["./program"];
}

async function serve(t, ...flags) {
  const server = await startServer(["serve", "--disk-reserve", "1MiB", ...flags]);
  t.after(() => server.stop());
  const key = await run(binary, "key", "create", "shop", "--scope", "users,conversations,messages,read", "--data", server.data);
  async function rest(path, { token = key, body } = {}) {
    const headers = { Authorization: `Bearer ${token}`, "Content-Type": "application/json" };
    return (await fetch(`${server.url}/v1/${path}`, { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) })).json();
  }
  await until("the key works", async () => (await rest("admin/users")).status !== 401, Boolean);
  return { ...server, key, rest };
}

test("the Python package keeps the API of each release", () => run("python3", `${root}internal/test/compat/python_api.py`));

const newSecret = () => `whsec_${randomBytes(32).toString("base64")}`;
const secret = newSecret();
const invoice = "%PDF-1.4\n%%EOF\n";

for (const file of ["shop.mjs", "shop.py", "shop.go"]) {
  test(`${file} takes an order to the closed chat, in at most 25 lines of code`, async (t) => {
    const source = readFileSync(`${root}examples/marketplace/${file}`, "utf8");
    assert.ok(source.split("\n").filter((line) => line && !line.startsWith("//")).length <= 25);
    const port = await freePort();
    const webhook = `http://127.0.0.1:${port}/`;
    const guide = readFileSync(`${root}docs/start/marketplace.md`, "utf8");
    const flags = ["--webhook-secret-file", write("secret", secret), .../--create-conversations .*/.exec(guide)[0].split(" ")];
    const { rest, ...server } = await serve(t, "--dev", "--webhook-url", webhook, ...flags);
    const network = await withLatency(server.port);
    t.after(network.close);
    cpSync(join(server.data, "dev.key"), join(directory, "data/dev.key"));
    write("invoice.pdf", invoice);
    write(
      file,
      withUUIDs(source, ["ann", "bob", "shop"])
        .replace(/\b8080\b/, network.port)
        .replace(/\b3000\b/, port),
    );

    const [program, ...args] = await commandFor(file);
    const shop = spawn(program, args, { ...options, env: { ...options.env, PARLEY_KEY: server.key, WEBHOOK_SECRET: secret } });
    t.after(() => shop.kill() && once(shop, "close"));
    let output = "";
    for (const stream of [shop.stdout, shop.stderr]) stream.on("data", (data) => (output += data));
    const eventually = (what, look) => until(what, () => (shop.exitCode === null ? look() : assert.fail(output)), Boolean);
    const token = await eventually("the token", () => /(eyJ\S+)\n/.exec(output)?.[1]);
    const chat = "conversations/external:order-123";
    await eventually("the chat", async () => (await rest(`admin/${chat}`)).id);
    const notice = async () => (await rest(`${chat}/messages`, { token })).messages.find((message) => message.notice);

    const page = "http://localhost:5173";
    const fromPage = await fetch(`${server.url}/v1/profile`, { headers: { Authorization: `Bearer ${token}`, Origin: page } });
    assert.deepEqual([fromPage.status, fromPage.headers.get("Access-Control-Allow-Origin")], [200, page]);

    const paid = await eventually("the notice", notice);
    assert.deepEqual((await rest(`admin/${chat}`)).members.map((member) => member.name).sort(), ["Ann", "Bob"]);
    assert.deepEqual([paid.kind, paid.card], ["document", { type: "shop.order", status: "paid" }]);
    const files = [{ kind: "document", name: "invoice.pdf", type: "application/pdf", size: invoice.length }];
    assert.deepEqual(JSON.parse(atob(paid.data)), { caption: "Shop: your invoice", files });
    const ticket = await rest(`${chat}/media/${paid.media[0]}`, { token });
    assert.equal(await (await fetch(server.url + ticket.url)).text(), invoice);

    await rest(`${chat}/messages`, { token, body: { text: "Received" } });
    await eventually("the freeze", async () => (await rest(`admin/${chat}`)).controls?.frozen);
    assert.deepEqual(await notice(), { ...paid, card: { type: "shop.order", status: "delivered" } });
    assert.equal((await rest(`${chat}/messages`, { token, body: { text: "Thanks" } })).name, "frozen");
  });
}

/** Returns requests to verify, each with the types of its events or the code of its error. */
function webhooks() {
  const batch = '[{"type": "parley.message.created.v1", "data": {"text": "é"}}, {"type": "parley.later.v2", "data": {"text": [1]}}]';
  function signed(body, age = 0) {
    const time = String(Math.floor(Date.now() / 1000) - age);
    const mac = createHmac("sha256", Buffer.from(secret.slice(6), "base64"));
    const signatures = `v1,?! v1,${mac.update(`id.${time}.${body}`).digest("base64")}`;
    const headers = { "Webhook-Id": "id", "Webhook-Timestamp": time, "Webhook-Signature": signatures };
    return { secrets: `${newSecret()}\r\n${secret}\r\n`, body, headers };
  }
  return [
    [signed(batch), "parley.message.created.v1 parley.later.v2"],
    [signed('{"type": "parley.hook.send.v1", "data": {}}'), "parley.hook.send.v1"],
    [{ ...signed(batch), body: batch.replace("é", "e") }, "bad_signature"],
    [signed(batch, 301), "bad_signature"],
    [signed(batch, -3600), "bad_signature"],
    [{ ...signed(batch), headers: {} }, "bad_signature"],
    [{ ...signed(batch), secrets: newSecret() }, "bad_signature"],
    [{ ...signed(batch), secrets: "" }, "bad_request"],
  ];
}

const pairs = ["ed25519", "ec", "rsa"].map((type) => generateKeyPairSync(type, { namedCurve: "P-256", modulusLength: 2048 }));
const keys = pairs.map(({ privateKey }) => privateKey.export({ type: "pkcs8", format: "pem" }));
const publicKeys = write("public.pem", pairs.map(({ publicKey }) => publicKey.export({ type: "spki", format: "pem" })).join(""));

for (const [file, ...mode] of [["scenarios.mjs"], ["scenarios.py", "blocking"], ["scenarios.py", "async"], ["scenarios.go"]]) {
  test([file, ...mode].join(" "), async (t) => {
    const command = await commandFor(file);
    const { rest, url, key } = await serve(t, "--events", "--keys", publicKeys);
    const proxy = await startProxy(url);
    t.after(proxy.close);
    const requests = webhooks();
    write("input.json", JSON.stringify({ proxy: proxy.url, key, keys, webhooks: requests.map(([request]) => request) }));
    const { tokens, ...results } = JSON.parse(await run(...command, ...mode));

    assert.deepEqual(results, {
      webhooks: requests.map(([, expected]) => expected),
      history: ["system", "once", "once too", "document", "waited", "Grüße 👍", "half"],
      users: ["ann", "bob", "shop"],
      feed: ["gap", "once", "once too", "document", "waited", "Grüße 👍", "half"],
      features: { pins: 1, voters: ["ann"], closed: true, replies: ["When?"] },
      exported: 7,
      erased: 1,
      errors: {
        source: "the model failed",
        unknown: "unknown_external_id",
        card: "bad_card",
        content: "bad_request",
        path: "bad_request",
        html: "bad_response",
        export: "unknown_user",
        sendAs: "not_member with 1 outcomes",
        import: "unknown_user with 2 outcomes",
        importAfter: "network",
        update: "network",
        frozen: "frozen",
        preview: "unsupported: the server fetches no links; start it with --link-previews",
      },
    });
    const { messages } = await rest(`admin/conversations/${encodeURIComponent("external:a/b ü?%s")}/messages`);
    assert.equal(messages.find((message) => message.failed)?.text, "half");
    assert.equal(new Set(tokens.map((token) => JSON.parse(Buffer.from(token.split(".")[1], "base64url")).jti)).size, keys.length);
    for (const token of tokens) assert.equal((await rest("profile", { token })).user, "ann");
  });
}

for (const [file, ...mode] of [["tenants.mjs"], ["tenants.py", "blocking"], ["tenants.py", "async"], ["tenants.go"]]) {
  test([file, ...mode].join(" "), async (t) => {
    const command = await commandFor(file);
    const { rest, url, key, data } = await serve(t, "--dev");
    const all = await run(binary, "key", "create", "service", "--all-tenants", "--scope", "users,read", "--data", data);
    await until("the key works", async () => (await rest("admin/usage", { token: all })).tenants, Boolean);
    const lines = (await run(...command, url, all, key, ...mode)).split("\n");

    assert.deepEqual(lines.splice(0, 3), ["user0", "user7", "0 7"]);
    const errors = [/needs the header Parley-Tenant/, /^bad_request.*--all-tenants/];
    if (!file.endsWith(".go")) errors.push(...Array(5).fill(/^bad_request: tenant: expected an integer/));
    assert.equal(lines.length, errors.length);
    errors.forEach((error, i) => assert.match(lines[i], error));
  });
}

test("the operations that are repeated without a key have no second effect", async (t) => {
  const { Parley } = await import(join(directory, "node_modules/@parleychat/server/dist/index.js"));
  const { url, key } = await serve(t, "--dev");
  const twice = async (...request) => (await (await fetch(...request)).text(), fetch(...request));
  const parley = new Parley({ url, key, fetch: twice });
  await parley.importUsers({ users: [{ user: "ann" }, { user: "bob" }] });
  assert.equal((await parley.createConversationAs({ kind: "direct", as: "ann", peer: "bob" })).kind, "direct");
  const order = { kind: "group", title: "Order", external_id: "order", members: ["ann"] };
  const { id } = await parley.createConversationAs(order);
  assert.equal((await parley.createConversationAs(order)).id, id);
  const { seq } = await parley.postMessage(id, { from: "ann", text: "first" });
  await parley.editAnyMessage(id, seq, { text: "second" });
  await parley.adminAddMembers(id, { users: ["bob"], share_history: true });
  await parley.adminSetRole(id, "bob", { role: "admin" });
  await parley.ban(id, "bob");
  await parley.setControls(id, { frozen: true });
  const history = (await parley.inspectMessages(id)).messages.map((message) => message.text ?? message.event.type);
  assert.deepEqual(history, ["created", "second", "added", "role", "removed", "frozen"]);
});
