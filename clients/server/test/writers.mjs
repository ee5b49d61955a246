// Runs a program for each server SDK that streams replies from its standard input.
//
// The line "!start CONVERSATION [KEY]" calls the SDK, and each line up to "!end" is a part. At "!throw" the source fails, at "!wrong" it
// yields what is not text, and at "!echo" it prints "echo". SIGINT cancels the call and prints "signal". Each call prints its outcome.
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { binary, startServer } from "../../../web/test/server.mjs";
import { until } from "../../../web/test/wait.mjs";
import { Parley } from "../node/dist/index.js";
import { root } from "./project.mjs";

const cwd = `${root}clients/server/test/testdata`;

/** Starts a server that ends no reply by itself within a test, and builds the programs. */
export async function setUp() {
  const server = await startServer(["serve", "--dev", "--disk-reserve", "1MiB", "--stream-timeout", "1h"]);
  process.once("exit", () => server.process.kill());
  const create = ["key", "create", "bot", "--scope", "users,conversations,messages,read", "--data", server.data];
  const key = String(execFileSync(binary, create, { stdio: "pipe" })).trim();
  execFileSync("go", ["build", "-ldflags=-s -w", "-o", join(server.folder, "writer"), "writer.go"], { cwd });
  const parley = new Parley({ url: server.url, key });
  await until("the key works", () => parley.listUsers().catch(() => false), Boolean);
  await parley.importUsers({ users: [{ user: "bot" }, { user: "ann" }] });
  const commands = {
    Node: [process.execPath, "writer.mjs"],
    "Python, blocking": ["python3", "-uB", "writer.py", "blocking"],
    "Python, async": ["python3", "-uB", "writer.py", "async"],
    Go: [join(server.folder, "writer")],
  };
  return {
    server,
    key,
    parley,
    sdks: Object.keys(commands),
    startWriter: (sdk, url) => startWriter(commands[sdk], url, key),
    newChat: async () => (await parley.createConversationAs({ kind: "group", title: "Help", members: ["bot", "ann"] })).id,
    lastMessage: async (chat) => (await parley.inspectMessages(chat)).messages.at(-1),
  };
}

function startWriter([program, ...args], url, key) {
  const PYTHONPATH = `${root}clients/server/python/src:${root}bin/python`;
  const env = { ...process.env, PARLEY_URL: url, PARLEY_KEY: key, PYTHONPATH, PYTHONUTF8: "1" };
  const child = spawn(program, args, { cwd, env, stdio: ["pipe", "pipe", "inherit"] });
  const output = createInterface(child.stdout)[Symbol.asyncIterator]();
  return {
    write: (...lines) => child.stdin.write(`${lines.join("\n")}\n`),
    read: async () => (await output.next()).value,
    interrupt: () => child.kill("SIGINT"),
    stop: () => child.kill() && once(child, "close"),
  };
}
