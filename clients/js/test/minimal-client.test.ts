// Runs the client of the manual's page "A client without an SDK" against a real server. Only the port differs.
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import type { AddressInfo } from "node:net";
import { createInterface } from "node:readline";
import { test, type TestContext } from "node:test";
import { WebSocket, WebSocketServer } from "ws";
import { withLatency } from "../../../web/test/realistic.mjs";
import { strictTest } from "../../../web/test/strict.mjs";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

const page = readFileSync(process.env.PARLEY_JS + "../../docs/start/minimal-client.md", "utf8");
const source = /## The client\n\n```js\n([^]*?)```/.exec(page)?.[1] ?? assert.fail("the page has no client");

async function serve(t: TestContext, ...flags: string[]): Promise<Parley> {
  const parley = await Parley.start(...flags);
  t.after(() => parley.stop());
  for (const user of ["ann", "bob"]) {
    const response = await fetch(`http://${parley.address}/v1/profile`, { headers: { Authorization: `Bearer ${parley.token(user)}` } });
    assert.equal(response.status, 200);
  }
  return parley;
}

function chat(t: TestContext, url: string, token: string, peer: string) {
  const env = { TOKEN: token, PEER: peer };
  const child = spawn(process.execPath, ["--input-type=module", "--eval", source.replace("ws://127.0.0.1:8080/ws", url)], { env });
  t.after(() => child.kill());
  const printed: string[] = [];
  const errors: string[] = [];
  createInterface(child.stdout).on("line", (line) => printed.push(line));
  createInterface(child.stderr).on("line", (line) => errors.push(line));
  return { printed, errors, type: (...lines: string[]) => child.stdin.write(lines.join("\n") + "\n") };
}

/** Starts a proxy that records the server's items, and drops those that have the field `drop`. */
async function lossy(t: TestContext, parley: Parley) {
  const listener = new WebSocketServer({ host: "127.0.0.1", port: 0 });
  t.after(() => listener.close());
  await once(listener, "listening");
  const proxy = { url: `ws://127.0.0.1:${(listener.address() as AddressInfo).port}/ws`, drop: "", seen: "" };
  listener.on("connection", (client, request) => {
    const server = new WebSocket(parley.url, request.headers["sec-websocket-protocol"]?.split(/, */));
    client.on("message", (data) => server.send(String(data))); // the client is silent until the server's Welcome
    server.on("message", (data) => {
      proxy.seen += String(data);
      for (const item of String(data).trim().split("\n")) if (!(proxy.drop in (JSON.parse(item) as object))) client.send(item + "\n");
    });
    client.on("error", () => client.terminate()).on("close", () => server.terminate());
    server.on("error", () => server.terminate()).on("close", () => client.terminate());
  });
  return proxy;
}

const texts = (count: number) => Array.from({ length: count }, (_, i) => `m${i + 1}`);
const fromAnn = (lines: string[]) => lines.map((text, i) => `${i + 1} ann: ${text}`);

await test("two clients print the same messages once and in order, while their connections are cut", async (t) => {
  strictTest();
  const parley = await serve(t);
  const network = await withLatency(Number(parley.address.split(":")[1]), { latency: 4, dropEvery: 9000 });
  t.after(network.close);
  const ann = chat(t, network.socket, parley.token("ann"), "bob");
  const bob = chat(t, network.socket, parley.token("bob"), "ann");
  ann.type(...texts(40));
  bob.type(...texts(40));
  await until("two cuts", () => network.up.bytes + network.down.bytes > 2 * 9000);
  network.link.dropEvery = Infinity;
  await until("all are printed", () => ann.printed.length >= 80 && bob.printed.length >= 80);
  assert.deepEqual(bob.printed, ann.printed);
  for (const [i, line] of ann.printed.entries()) assert.equal(parseInt(line), i + 1);
  for (const user of ["ann", "bob"]) {
    const own = ann.printed.filter((line) => line.includes(user)).map((line) => line.split(": ")[1]);
    assert.deepEqual(own, texts(40));
  }
});

await test("a message whose receipt is lost in a kill of the server is stored once", async (t) => {
  strictTest();
  const parley = await serve(t);
  const proxy = await lossy(t, parley);
  const ann = chat(t, proxy.url, parley.token("ann"), "bob");
  const bob = chat(t, parley.url, parley.token("bob"), "ann");
  ann.type("hello");
  await eventually(() => ann.printed, ["1 ann: hello"]);
  proxy.drop = "sent";
  proxy.seen = "";
  ann.type("m1", "m2");
  await until("the receipt is dropped", () => proxy.seen.includes('"sent"') && bob.printed.length === 2);
  await parley.end("SIGKILL");
  proxy.drop = "";
  ann.type("m3");
  await parley.run();
  for (const client of [ann, bob]) await eventually(() => client.printed, fromAnn(["hello", ...texts(3)]));
});

await test("a client reads several pages, and a message whose push is lost", async (t) => {
  strictTest();
  const parley = await serve(t);
  const ann = chat(t, parley.url, parley.token("ann"), "bob");
  ann.type(...texts(210));
  await eventually(() => ann.printed, fromAnn(texts(210)));
  const proxy = await lossy(t, parley);
  proxy.drop = "message";
  const bob = chat(t, proxy.url, parley.token("bob"), "ann");
  await eventually(() => bob.printed, fromAnn(texts(210)));
  assert.ok(proxy.seen.includes('"to":"200"'), "the first page ends early");
  ann.type("m211");
  await eventually(() => bob.printed, fromAnn(texts(211)));
});

await test("a send that is refused as overloaded is retried", async (t) => {
  const parley = await serve(t, "--conversation-rate", "1");
  const proxy = await lossy(t, parley);
  const ann = chat(t, proxy.url, parley.token("ann"), "bob");
  let count = 0;
  await until("a refusal", () => {
    if (ann.printed.length === count) ann.type(`m${++count}`);
    return proxy.seen.includes("overloaded");
  });
  await eventually(() => ann.printed, fromAnn(texts(count)));
});

await test("a client stops at a permanent error, a bad token, and a server with other data", async (t) => {
  const parley = await serve(t);
  const lonely = chat(t, parley.url, parley.token("ann"), "nobody");
  await eventually(() => lonely.errors, ["stopped: unknown_user; not acknowledged: []"]);
  const stranger = chat(t, parley.url, "invalid", "bob");
  await eventually(() => stranger.errors, ["stopped: close code 4300; not acknowledged: []"]);

  const ann = chat(t, parley.url, parley.token("ann"), "bob");
  ann.type("hello");
  await eventually(() => ann.printed, ["1 ann: hello"]);
  await parley.end();
  ann.type("unsent");
  for (const name of readdirSync(parley.data)) if (name !== "dev.key") rmSync(`${parley.data}/${name}`, { recursive: true });
  await parley.run();
  await eventually(() => ann.errors, ['stopped: the server may have lost messages; not acknowledged: ["unsent"]']);
});
