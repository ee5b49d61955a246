// Runs the test bundle in Hermes, and serves its native calls over standard input and output.
//
// Hermes cannot read its input from a script, but its debugger shell can: at a `debugger` statement, hdb reads
// commands until it gets `continue`. That makes a synchronous call, which MLS and random bytes need.
import { spawn } from "node:child_process";
import { fileURLToPath } from "node:url";
import { eachLine } from "../../../conformance/lines.mjs";
import { createNatives } from "./natives.mjs";
import { decode, encode, escaped } from "./wire.mjs";

const here = (path) => fileURLToPath(new URL(path, import.meta.url));
export const binaries = here(`../../node_modules/hermes-engine-cli/${process.platform === "darwin" ? "osx" : "linux64"}-bin/`);
export const bundle = here("../../node_modules/.cache/parley/hermes.js");
const chatter = /^(Break on 'debugger' statement|Continuing execution$|undefined$)/;

/** Starts a VM that speaks the actor protocol. `write` gets each line of its output. */
export function startHermes(write) {
  const hdb = spawn(`${binaries}hdb`, [bundle], { stdio: ["pipe", "pipe", "inherit"] });
  hdb.stdin.on("error", () => undefined); // the exit is reported
  const events = [];
  let waiting;

  const reply = (message) => hdb.stdin.write(`exec void (inbox = ${escaped(JSON.stringify(encode(message)))})\ncontinue\n`);
  const failure = (e) => ({ error: String(e.message) });

  function wake() {
    if (!waiting) return;
    clearTimeout(waiting);
    waiting = undefined;
    reply({ result: events.splice(0) });
  }

  function post(target, value) {
    events.push([target, value]);
    if (events.length === 1) setImmediate(wake);
  }

  const natives = { ...createNatives(post), output: write, log: (text) => console.error(text) };

  function serve({ op, args, id }) {
    if (op === "wait") {
      waiting = setTimeout(wake, args[0]);
      if (events.length > 0 || args[0] === 0) setImmediate(wake);
      return;
    }
    const outcome = (async () => ({ result: await natives[op](...args) }))().catch(failure);
    void outcome.then((message) => (id === undefined ? reply(message) : id !== 0 && post(id, message)));
  }

  void eachLine(hdb.stdout, (line) => {
    if (line.startsWith('{"op"')) serve(decode(line));
    else if (!chatter.test(line)) console.error(line);
  });

  return {
    send: (line) => post("line", line),
    stop() {
      clearTimeout(waiting);
      hdb.kill();
    },
    exited: new Promise((resolve, reject) => hdb.on("error", reject).on("close", resolve)),
  };
}
