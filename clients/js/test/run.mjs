// Runs the tests: bundles each of them, and hands them to Node's runner. With words, only
// those whose file's name has one of them; what begins with -- goes to the runner:
// node test/run.mjs outbox --test-name-pattern=full
import { spawnSync } from "node:child_process";
import { readdirSync, readFileSync, rmSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { build } from "esbuild";

const here = fileURLToPath(new URL(".", import.meta.url));
const words = process.argv.slice(2).filter((w) => !w.startsWith("--"));
const flags = process.argv.slice(2).filter((w) => w.startsWith("--"));
const names = readdirSync(here).filter((n) => n.endsWith(".test.ts") && (words.length === 0 || words.some((w) => n.includes(w))));
const out = here + "../node_modules/.cache/parley-tests/";
rmSync(out, { recursive: true, force: true });

// Making and checking 100 key packages for each new device takes a third of the time of a test with encryption.
// The long form, and all suites that use the built package, keep the real numbers.
const fewKeyPackages = {
  name: "few-key-packages",
  setup: (b) => b.onLoad({ filter: /src[\\/]encryption[\\/]keys\.ts$/ }, ({ path }) => ({
    contents: readFileSync(path, "utf8").replace(/(?<=^const packages(Max|Min) = )\d+/gm, (n) => String(Math.ceil(n / 8))),
    loader: "ts",
  })),
};

await build({
  plugins: process.env.LONG ? [] : [fewKeyPackages],
  entryPoints: names.map((n) => here + n),
  outdir: out,
  outExtension: { ".js": ".mjs" },
  bundle: true,
  packages: "external",
  format: "esm",
  platform: "node",
  target: "node20",
  sourcemap: words.length > 0 && "inline", // loading the maps takes half a second for each file
  define: { "process.env.PARLEY_JS": JSON.stringify(fileURLToPath(new URL("..", import.meta.url))) },
});
const files = names.map((n) => out + n.replace(/\.ts$/, ".mjs"));
const limit = Math.ceil(900_000 * Number(process.env.PARLEY_TIMEOUT_FACTOR || 1)); // for each file
// Each file has a short-lived process, in which the optimising compiler costs more CPU than it saves.
const run = spawnSync(process.execPath, ["--no-opt", "--enable-source-maps", "--test", "--test-concurrency=4", `--test-timeout=${limit}`, "--test-reporter=spec", ...flags, ...files], { stdio: "inherit" });
process.exitCode = run.status ?? 1;
