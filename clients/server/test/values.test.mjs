// Runs the table of wrong values, and the cases of the handwritten methods, in each language against a real server.
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { after, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";
import { binary, freePort, startServer } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { install, root } from "./project.mjs";
import { wrongCalls } from "./wrong-values.mjs";

const directory = mkdtempSync(join(tmpdir(), "parley-server-values-"));
after(() => rmSync(directory, { recursive: true, force: true }));
const options = { ...install(directory), maxBuffer: 16 << 20 };
cpSync(`${root}clients/server/test/testdata`, directory, { recursive: true });
writeFileSync(join(directory, "invoice.txt"), "Total: 7");
const run = (program, ...args) => promisify(execFile)(program, args, options);

const server = await startServer(["serve", "--dev", "--events", "--disk-reserve", "1MiB"]);
const scopes = "users,conversations,messages,read,tokens,audit,holds";
const key = (await run(binary, "key", "create", "shop", "--scope", scopes, "--data", server.data)).stdout.trim();
const headers = { Authorization: `Bearer ${key}`, "Content-Type": "application/json" };

/** Sends a request to the server, and waits if it exceeds the rate limit. */
async function pass(method, path, body) {
  for (;;) {
    const response = await fetch(server.url + path, { method, headers, body });
    const content = await response.text();
    if (response.status !== 429) return { status: response.status, type: response.headers.get("Content-Type") ?? "", content };
    await sleep(50);
  }
}
const rest = async (path, body) => JSON.parse((await pass(body ? "POST" : "GET", `/v1/admin/${path}`, JSON.stringify(body))).content);

/** A client with the address MOCK/BEHAVIOUR meets that behaviour. */
const mock = createServer(async (request, response) => {
  const [, behaviour, path] = /^\/(\w+)(.*)/.exec(request.url);
  const body = await text(request);
  if (behaviour === "pass") {
    const { status, type, content } = await pass(request.method, path, body || undefined);
    response.writeHead(status, { "Content-Type": type }).end(content);
  } else if (behaviour === "echo") {
    const detail = path + JSON.stringify(JSON.parse(body || "{}"), (_, value) => value ?? undefined);
    const problem = { name: "echo", title: "", status: 400, detail };
    response.writeHead(400, { "Content-Type": "application/problem+json" }).end(JSON.stringify(problem));
  } else if (behaviour === "slow") {
    await sleep(200);
    response.end('{"events": [], "cursor": "waited", "more": false}');
  } else if (behaviour === "trickle") {
    const timer = setInterval(() => response.write(" "), 20);
    response.on("close", () => clearInterval(timer));
  } // "hang" gets no response
});
mock.keepAliveTimeout = 0;
await once(mock.listen(0, "127.0.0.1"), "listening");
after(() => (mock.close(), server.stop()));
await until("the key works", async () => (await rest("users")).status !== 401, Boolean);
const newChat = async () => (await rest("conversations", { kind: "group", title: "Order", users: [{ user: "ann" }] })).id;

function failuresOf(calls, results, log) {
  return calls.flatMap((call, i) => {
    const [got, without] = results[i];
    const named = new RegExp(`^(bad_request|TypeError): .*\\b${call.field}_?\\b`).test(got);
    const right = call.sameAs ? got.startsWith("echo: ") && got === without : named;
    return right && log.includes(call.warning ?? "") ? [] : `${call.method} ${JSON.stringify(call.arguments)}: ${got}`;
  });
}

for (const [language, ...mode] of [["mjs"], ["py", "blocking"], ["py", "async"], ["go"]]) {
  test([`values.${language}`, ...mode].join(" "), async (t) => {
    const [untouched, chat] = [await newChat(), await newChat()];
    const state = () => Promise.all(["users", `conversations/${untouched}`, `conversations/${untouched}/messages`].map((p) => rest(p)));
    const before = await state();
    const calls = [...wrongCalls(language, untouched)];
    const addresses = { url: server.url, mock: `http://127.0.0.1:${mock.address().port}`, down: `http://127.0.0.1:${await freePort()}` };
    const keys = readFileSync(join(server.data, "dev.key"), "utf8");
    writeFileSync(join(directory, "input.json"), JSON.stringify({ ...addresses, key, keys, chat, untouched, calls }));
    const command = { mjs: [process.execPath], py: ["python3"], go: ["go", "run"] }[language];
    const { stdout, stderr } = await run(...command, `values.${language}`, ...mode);
    const out = JSON.parse(stdout);

    await t.test(`${calls.length} wrong values are named or count as unset, and nothing is stored`, async () => {
      assert.deepEqual(failuresOf(calls, out.table, stderr), []);
      assert.deepEqual(await state(), before);
    });
    await t.test("the handwritten functions name a wrong value", () => {
      for (const [field, got] of out.refused) assert.match(got, new RegExp(`^bad_request: (\\w+\\.|\\S+: )?${field}\\b`));
    });
    await t.test("a file from a stream keeps its content, and its name after an edit of the text", async () => {
      const sent = (await rest(`conversations/${chat}/messages`)).messages.filter((message) => message.media);
      assert.equal(sent.length, out.files);
      for (const { caption, files, media } of sent) {
        assert.deepEqual([caption, files], ["Delivered", [{ kind: "document", name: "invoice.txt", type: "text/plain", size: 8 }]]);
        const ticket = await rest(`conversations/${chat}/media/${media[0]}`);
        assert.equal(await (await fetch(server.url + ticket.url)).text(), "Total: 7");
      }
      const { events } = await rest("events?types=message.edited");
      assert.deepEqual([events.at(-1).data.caption, events.at(-1).data.files], ["Delivered", sent[0].files]);
    });
    await t.test("a token has the text of an ID", () => {
      for (const [user, token] of Object.entries(out.tokens)) {
        const { sub, iat } = JSON.parse(Buffer.from(token.split(".")[1], "base64url"));
        assert.deepEqual([sub, iat < Date.now() / 1000], [user, true]);
      }
    });
    await t.test("a likely mistake is logged", () => {
      for (const warning of [/field "adress"/, /member is given without/, /tenant is given without/, /nothing changes/]) {
        assert.match(stderr, warning);
      }
    });
    await t.test("a request outlasts its wait but not its deadline, and names the address and the cause", () => {
      assert.doesNotMatch(out.password ?? "", /secret/);
      assert.equal(out.slow, "success");
      assert.match(out.down, new RegExp(`^network: .*${addresses.down}: .*refused`, "i"));
      for (const got of [out.hang, out.trickle]) assert.match(got, new RegExp(`^network: .*${addresses.mock}.*(timed out|deadline)`));
    });
  });
}
