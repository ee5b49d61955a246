// Bundles test files and runs them. An argument is a file's name, or a word that selects the files whose names contain it.
// Without one, all files run. Arguments that begin with -- go to Node:
//
//   node test/run.mjs outbox.test.ts --test-name-pattern=full
//
// PARLEY_ONLY selects tests by their whole names, one on each line.
// Several runs can share a clone, because each has its own directory for the bundles.
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, readdirSync, readFileSync, rmSync } from "node:fs";
import { SourceMap } from "node:module";
import { availableParallelism } from "node:os";
import { basename } from "node:path";
import { createInterface } from "node:readline";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const here = fileURLToPath(new URL(".", import.meta.url));
const root = fileURLToPath(new URL("..", import.meta.url));
const words = process.argv.slice(2).filter((w) => !w.startsWith("--"));
const flags = process.argv.slice(2).filter((w) => w.startsWith("--"));
for (const name of process.env.PARLEY_ONLY?.split("\n") ?? []) flags.push(`--test-name-pattern=^${RegExp.escape(name)}$`);
const all = readdirSync(here).filter((n) => n.endsWith(".test.ts"));

function select(word) {
  const found = all.filter((n) => (word.endsWith(".test.ts") ? n === basename(word) : n.includes(word)));
  if (found.length > 0) return found;
  console.error(`no test file in ${here} matches "${word}"`);
  process.exit(2);
}

const names = words.length > 0 ? [...new Set(words.flatMap(select))] : all;
const cache = root + "node_modules/.cache/";
mkdirSync(cache, { recursive: true });
const out = mkdtempSync(cache + "parley-tests-") + "/";
process.on("exit", () => rmSync(out, { recursive: true, force: true }));

// The long form, and all suites that use the built package, keep the real values of these constants.
const reduced = {
  // Making and checking 100 key packages for each new device takes a third of the time of a test with encryption.
  "keys.ts": { names: ["packagesMax", "packagesMin"], divisor: 8 },
  // A device answers another's requests for resends only every 10 seconds. Tests with the real server cannot skip that time.
  "resender.ts": { names: ["passEvery"], divisor: 5 },
};

function withReducedConstants(path) {
  const { names, divisor } = reduced[basename(path)];
  let source = readFileSync(path, "utf8");
  for (const name of names) {
    const value = new RegExp(`(?<=const ${name} = )[\\d_]+(?=;)`);
    if (!value.test(source)) throw new Error(`${path} has no constant ${name}; update test/run.mjs`);
    source = source.replace(value, (n) => String(Math.ceil(n.replaceAll("_", "") / divisor)));
  }
  return { contents: source, loader: "ts" };
}

const shortForm = {
  name: "short-form",
  setup: (b) => b.onLoad({ filter: /src[\\/]encryption[\\/](keys|resender)\.ts$/ }, ({ path }) => withReducedConstants(path)),
};

await build({
  plugins: process.env.LONG ? [] : [shortForm],
  entryPoints: names.map((n) => here + n),
  outdir: out,
  outExtension: { ".js": ".mjs" },
  bundle: true,
  packages: "external",
  format: "esm",
  platform: "node",
  target: "node26",
  sourcemap: "external",
  sourcesContent: false,
  define: { "process.env.PARLEY_JS": JSON.stringify(root) },
});

const maps = new Map();

/** Rewrites the positions in a line of a stack trace. With --enable-source-maps, even a test that passes pays half a second for it. */
function withSourcePositions(text) {
  return text.replace(/[^\s(]*parley-tests-\w+\/([\w.-]+\.mjs):(\d+):(\d+)/g, (position, file, line, column) => {
    if (!maps.has(file)) maps.set(file, new SourceMap(JSON.parse(readFileSync(`${out}${file}.map`, "utf8"))));
    const { originalSource, originalLine, originalColumn } = maps.get(file).findEntry(line - 1, column - 1);
    return originalSource ? `${originalSource.replace("../../../", root)}:${originalLine + 1}:${originalColumn + 1}` : position;
  });
}

const files = names.map((n) => out + n.replace(/\.ts$/, ".mjs"));
const limit = Math.ceil(900_000 * Number(process.env.PARLEY_TIMEOUT_FACTOR || 1)); // for each file
// A single file needs no runner process above it.
const alone = files.length === 1;
const runner = alone ? [] : ["--test", `--test-concurrency=${availableParallelism()}`, `--test-timeout=${limit}`];
// Each file has a short-lived process, in which the optimising compiler costs more CPU than it saves.
const child = spawn(process.execPath, ["--no-opt", ...runner, "--test-reporter=spec", ...flags, ...files], {
  stdio: ["ignore", "pipe", "pipe"],
  timeout: alone ? limit : undefined,
});
for (const signal of ["SIGINT", "SIGTERM"]) process.on(signal, () => child.kill(signal));
for (const stream of ["stdout", "stderr"]) {
  createInterface(child[stream]).on("line", (line) => process[stream].write(withSourcePositions(line) + "\n"));
}
const [status, signal] = await once(child, "close");
if (signal) console.error(`the tests ended with ${signal}; the time limit is ${limit} ms for each file`);
process.exitCode = status ?? 1;
