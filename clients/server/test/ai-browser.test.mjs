// Runs refunds.js of examples/assistant and its useChat page in Chromium. Two processes each get every webhook twice at once.
import assert from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { randomBytes, randomUUID } from "node:crypto";
import { once } from "node:events";
import { renameSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import { after, before, test } from "node:test";
import { launch } from "../../../web/test/browser.mjs";
import { withLatency } from "../../../web/test/realistic.mjs";
import { binary, freePort, startServer } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { Parley } from "../node/dist/index.js";
import { copyAssistant } from "./ai-project.mjs";

// The example's model, which pauses after three words of its answer to "Hello" until SIGUSR2. A refund of order 13 kills the process.
const model = `
import { once } from "node:events";
import { model } from "./original.js";
export { model };
const { doStream } = model;
model.doStream = async (request) => {
  const { stream } = await doStream(request);
  const pauses = request.prompt.at(-1).content[0].text === "Hello";
  async function transform(chunk, out) {
    if (pauses && chunk.delta === " mock") await Promise.all([once(process, "SIGUSR2"), log("paused")]);
    out.enqueue(chunk);
  }
  return { stream: stream.pipeThrough(new TransformStream({ transform })) };
};
process.on("SIGUSR2", () => {});
const { log } = console;
console.log = (line) => (log(line), line.includes("order 13 ") && process.kill(process.pid, "SIGKILL"));
`;
const directory = copyAssistant();
const secret = `whsec_${randomBytes(32).toString("base64")}`;
const ports = [await freePort(), await freePort()];
const relay = createServer(async (request, response) => {
  const webhook = { headers: Object.entries(request.headers).filter(([name]) => name.startsWith("webhook-")), body: await buffer(request) };
  const deliver = (port) => fetch(`http://127.0.0.1:${port}`, { method: "POST", ...webhook }).catch(() => {});
  const responses = await Promise.all([...ports, ...ports].map(deliver));
  response.writeHead(responses.some((r) => r?.ok) ? 204 : 503).end();
});
const processes = [];
const errors = [];
let server, network, key, parley, browser, held;
let output = "";

async function startBackend(index) {
  const env = { PARLEY_URL: network.url, PARLEY_KEY: key, WEBHOOK_SECRET: secret, PORT: ports[index] };
  const child = spawn(process.execPath, ["refunds.js"], { cwd: directory, env });
  processes[index] = child;
  let own = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data) => ((own += data), (output += data)));
  await until("the backend", () => (child.exitCode === null ? own.includes("open http") : assert.fail(own)), Boolean);
}

before(async () => {
  renameSync(join(directory, "mock-model.js"), join(directory, "original.js"));
  writeFileSync(join(directory, "mock-model.js"), model);
  writeFileSync(join(directory, "secret"), secret, { mode: 0o600 });
  await once(relay.listen(0, "127.0.0.1"), "listening");
  const webhook = ["--webhook-url", `http://127.0.0.1:${relay.address().port}/`, "--webhook-secret-file", join(directory, "secret")];
  server = await startServer(["serve", "--dev", "--disk-reserve", "1MiB", "--origin", `http://127.0.0.1:${ports[0]}`, ...webhook]);
  network = await withLatency(server.port);
  const scope = "users,conversations,messages,read,tokens";
  key = String(execFileSync(binary, ["key", "create", "refunds", "--scope", scope, "--data", server.data]));
  parley = new Parley({ url: server.url, key });
  await until("the key works", () => parley.listUsers().catch(() => false), Boolean);
  [browser] = await Promise.all([launch(), startBackend(0), startBackend(1)]);
});

after(async () => {
  await browser?.close();
  await server?.stop();
  await Promise.all(processes.map((child) => child.kill() && once(child, "close")));
  network?.close();
  relay.close();
  rmSync(directory, { recursive: true, force: true });
  assert.deepEqual(errors, []);
});

async function openDevice(t, user) {
  const context = await browser.newContext();
  t.after(() => context.close());
  const page = await context.newPage();
  page.on("pageerror", (error) => errors.push(String(error)));
  await page.routeWebSocket(/\/ws\?/, (socket) => {
    const upstream = socket.connectToServer();
    let sent;
    socket.onMessage((frame) => (sent = Promise.all([sent, held]).then(() => upstream.send(frame))));
  });
  await page.goto(`http://127.0.0.1:${ports[0]}/?user=${user}`);
  await page.getByLabel("Message").waitFor();
  return page;
}

const button = (page, name) => page.getByRole("button", { name, exact: true });
const refundsOf = (user) => output.split("\n").filter((line) => line.includes(user));
const shows = (pages, ...wanted) =>
  Promise.all(
    pages.map((page) =>
      until(
        wanted.join(),
        () => page.locator("p").allTextContents(),
        (texts) => texts.join() === wanted.join(),
      ),
    ),
  );

async function write(page, text) {
  await page.getByLabel("Message").fill(text);
  await button(page, "Send").click();
}

async function messagesOf(user) {
  const { id } = await parley.createConversationAs({ kind: "direct", as: user, peer: "assistant" });
  return (await parley.inspectMessages(id)).messages;
}

test("a reply streams, survives a reload in its middle, and shows on a second device, which can stop the next", async (t) => {
  const user = randomUUID();
  const pages = [await openDevice(t, user), await openDevice(t, user)];
  await write(pages[0], "Hello");
  await shows(pages, "Hello", "I am a");
  await pages[0].reload();
  await shows(pages, "Hello", "I am a");
  for (const page of pages) await button(page, "Stop").waitFor();
  await until("the pause", () => output.includes("paused"), Boolean);
  for (const child of processes) child.kill("SIGUSR2");
  const first = ["Hello", "I am a mock model, and know only one thing. Write a sentence such as: refund order 17."];
  await shows(pages, ...first);
  for (const page of pages) await button(page, "Stop").waitFor({ state: "detached" });

  await write(pages[0], "Hello");
  await shows(pages, ...first, "Hello", "I am a");
  await button(pages[1], "Stop").click();
  await button(pages[0], "Stop").waitFor({ state: "detached" });
  await shows(pages, ...first, "Hello", "I am a");
});

test("a tool runs once when two devices approve at once, and not after Deny", async (t) => {
  const user = randomUUID();
  const pages = [await openDevice(t, user), await openDevice(t, user)];
  const question = "<b>refund</b> order 17";
  await write(pages[0], question);
  await shows(pages, question, "I can refund order 17.", "Waiting for approval");
  for (const page of pages) await button(page, "Stop").waitFor({ state: "detached" });
  assert.deepEqual([JSON.parse(await pages[1].locator("pre").textContent()), refundsOf(user)], [{ order: 17 }, []]);
  let release;
  held = new Promise((resolve) => (release = resolve)); // so that neither device learns of the other's approval first
  for (const page of pages) await button(page, "Approve").click();
  await shows(pages, question, "I can refund order 17.", "Approved");
  release();
  const first = [question, "I can refund order 17.", "Done", "The refund is on its way."];
  await shows(pages, ...first);

  await write(pages[1], "refund order 18");
  await button(pages[0], "Deny").click();
  await shows(pages, ...first, "refund order 18", "I can refund order 18.", "Denied", "I have not refunded it.");
  const messages = await messagesOf(user);
  assert.equal(messages.filter(({ text }) => text === "Approve").length, 2);
  assert.deepEqual(refundsOf(user), [`refunding order 17 of ${user} with the key ${messages.find((m) => m.card).card.id}`]);
});

test("a key for all tenants needs a tenant, in which the assistant is created", async (t) => {
  const create = ["key", "create", "all", "--all-tenants", "--scope", "users,read", "--data", server.data];
  const env = { PARLEY_URL: server.url, PARLEY_KEY: String(execFileSync(binary, create)), WEBHOOK_SECRET: secret, PORT: await freePort() };
  const tenant = new Parley({ url: server.url, key: env.PARLEY_KEY }).forTenant(7);
  await until("the key works", () => tenant.listUsers().catch(() => false), Boolean);
  assert.throws(
    () => execFileSync(process.execPath, ["refunds.js"], { cwd: directory, env, stdio: "pipe" }),
    /PARLEY_TENANT to the number/,
  );
  const child = spawn(process.execPath, ["refunds.js"], { cwd: directory, env: { ...env, PARLEY_TENANT: "7" } });
  t.after(() => child.kill());
  await until(
    "the assistant",
    () => tenant.listUsers(),
    ({ users }) => users.some(({ user }) => user === "assistant"),
  );
});

test("a call whose process is killed is shown as unknown, and is not repeated", async (t) => {
  await server.kill();
  server.command.push("--stream-timeout", "5s");
  await server.start();
  const user = randomUUID();
  const page = await openDevice(t, user);
  await write(page, "refund order 13");
  await button(page, "Approve").click();
  const killed = await until(
    "the kill",
    () => processes.findIndex((child) => child.signalCode),
    (index) => index >= 0,
  );
  await startBackend(killed);
  const unknown = page.getByText("The result is unknown");
  await unknown.waitFor();
  await page.reload();
  await unknown.waitFor();
  await write(page, "And now?");
  await page.getByText("such as: refund order 17.").waitFor();
  assert.equal(refundsOf(user).length, 1);
});
