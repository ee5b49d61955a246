// Measures the CPU time of a new device's MLS calls, each run in a new process: node bench.mjs [--runs N] [--chicory]
// It fails if the C module needs more than Node. `make bench-mls` builds the Kotlin SDK first.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { fileURLToPath } from "node:url";
import { parseArgs } from "node:util";
import { buildPipe, openPipe } from "./pipe.mjs";

const at = (path) => fileURLToPath(new URL(path, import.meta.url));
const { values: options } = parseArgs({ options: { runs: { type: "string", default: "7" }, chicory: { type: "boolean" } } });
assert.ok(Number(options.runs) >= 1, `--runs must be 1 or more, not ${options.runs}`);

const { outputFiles } = createRequire(at("../../js/"))("esbuild").buildSync({
  stdin: {
    contents: 'export * from "./encryption/mls.ts"; export { exportsOf } from "./host/encryption.ts";',
    resolveDir: at("../../js/src"),
  },
  bundle: true,
  format: "esm",
  write: false,
});
const { DEVICE_SCOPE, exportsOf, Mls } = await import(`data:text/javascript,${encodeURIComponent(outputFiles[0].text)}`);
const wasm = new WebAssembly.Module(readFileSync(at("../../../internal/mls/mls.wasm")));

const java = (flags, kind) => ["env", `PARLEY_JAVA_OPTIONS=${flags}`, at("../../kotlin/java.sh"), "io.github.parleychat.MlsPipeKt", kind];
const native = { C: [buildPipe()], "C through JNI, no JIT": java("-Xint", "native") };
const hosts = {
  "Node.js": [process.execPath, at("node-pipe.mjs")],
  ...native,
  ...(options.chicory && { Chicory: java("", "chicory"), "Chicory, no JIT": java("-Xint", "chicory") }),
};

const [room, device, now] = ["01".repeat(16), "02".repeat(16), Date.now()];
const texts = Array.from({ length: 20 }, (_, i) => new TextEncoder().encode(`message ${i}`.padEnd(100)));

function createDevice(mls, user, packages) {
  mls.load(DEVICE_SCOPE, []);
  mls.load(room, []);
  const key = mls.createDevice(user, device);
  mls.keyPackages(packages, false, now);
  return { mls, user, device, key, keyPackage: mls.keyPackages(1, true, now)[0] };
}

/** Returns the milliseconds of each step. The other members run in this process, so they also check the results. */
async function measure(command) {
  const others = await Promise.all(Array.from({ length: 7 }, async (_, i) => createDevice(await Mls.create(wasm), `user${i}`, 1)));
  const peer = others[0].mls;
  const pipe = openPipe(...command);
  const mls = new Mls(exportsOf(pipe));
  const times = {};
  const step = (name, work) => {
    const before = pipe.microseconds;
    work();
    mls.flush();
    times[name] = (times[name] ?? 0) + (pipe.microseconds - before) / 1000;
  };
  step("First start", () => createDevice(mls, "ann", 100));
  step("Group of 8", () => {
    const { welcome, tree, roster } = mls.commit(room, { type: "create", add: others }, now);
    mls.confirm(room, now);
    peer.welcome(room, welcome, tree, roster, now);
  });
  for (const text of texts) step("Send 20", () => assert.deepEqual(peer.decrypt(room, mls.encrypt(room, text)).plaintext, text));
  for (const text of texts) step("Read 20", () => assert.deepEqual(mls.decrypt(room, peer.encrypt(room, text)).plaintext, text));
  mls.close();
  return { ...times, Total: pipe.microseconds / 1000 };
}

const results = Object.fromEntries(Object.keys(hosts).map((name) => [name, []]));
for (let run = 0; run < Number(options.runs); run++) {
  for (const [name, command] of Object.entries(hosts)) results[name].push(await measure(command));
}

function median(name, step) {
  const times = results[name].map((run) => run[step]).sort((a, b) => a - b);
  return times[Math.floor(times.length / 2)];
}

const steps = Object.keys(results.C[0]);
console.log(`| CPU in ms, median of ${options.runs} | ${steps.join(" | ")} |\n|---|${"---|".repeat(steps.length)}`);
for (const name of Object.keys(hosts)) console.log(`| ${name} | ${steps.map((step) => median(name, step).toFixed(1)).join(" | ")} |`);
for (const name of Object.keys(native))
  assert.ok(median(name, "Total") <= median("Node.js", "Total"), `${name} needs more CPU than Node.js`);
