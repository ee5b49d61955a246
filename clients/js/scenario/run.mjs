// Plays the scenarios of clients/scenarios, and prints a table of seconds.
//
//   node scenario/run.mjs [--sdk js] [--sdk go] [--only PART]
//
// The JavaScript SDK, which is the default, plays each scenario over one subprotocol, alternating, and with
// PARLEY_LONG=1 over both. Its stores alternate too, between memory and SQLite; with both subprotocols, each scenario
// gets both stores. The Go SDK alternates between one process and two gateways in the same way.
// --only plays those whose file name contains a text. PARLEY_ONLY has whole file names, one on each line, and keeps their settings.
import { parseArgs } from "node:util";
import { load } from "./format.mjs";
import { startGo } from "./go.mjs";
import { play } from "./play.mjs";
import { selfCheck } from "./self-check.mjs";
import { Control } from "./stage.mjs";

const sharded = Boolean(process.env.PARLEY_SHARDS);
const subprotocols = ["proto", "json"];

/** How many scenarios are played at once: most of each is waiting. */
const atOnce = sharded ? 2 : 4;

const { values: options } = parseArgs({
  options: { only: { type: "string", default: "" }, sdk: { type: "string", multiple: true, default: ["js"] } },
});
const unknown = options.sdk.find((name) => !["js", "go"].includes(name));
if (unknown !== undefined) throw new Error(`--sdk is "${unknown}"; it must be js or go`);

selfCheck();
const scenarios = load().filter((s) => s.file.includes(options.only));
if (scenarios.length === 0) throw new Error(`no scenario is named like ${options.only}`);

/** What is played: {scenario, subprotocol, sdk, column}, and afterwards with {ms, error}. */
const runs = [];
const control = await Control.start();
try {
  const go = options.sdk.includes("go") ? startGo(control) : undefined;
  if (go !== undefined) runs.push(...runsInGo(go));
  if (options.sdk.includes("js")) runs.push(...runsInJavaScript(await import("./sdks.mjs")));
  await playAll();
  report();
  await go?.stop();
} finally {
  await control.close();
}

// The short form plays each scenario once, rotating through both subprotocols with and without gateways.
function runsInGo(sdk) {
  return scenarios.flatMap((scenario, i) => subprotocols.flatMap((subprotocol, j) => {
    if (!process.env.PARLEY_LONG && j !== Math.floor(i / 2) % 2) return [];
    const gateways = (i + j) % 2 === 1 && !sharded ? ["--gateways", "2"] : [];
    return { scenario: { ...scenario, flags: [...(scenario.flags ?? []), ...gateways] }, subprotocol, sdk, column: `go ${subprotocol}` };
  }));
}

function runsInJavaScript({ inMemory, onHost }) {
  return scenarios.flatMap((scenario, i) => (process.env.PARLEY_LONG ? subprotocols : [subprotocols[i % 2]]).map((subprotocol, j) => (
    { scenario, subprotocol, sdk: ((i >> 1) + j) % 2 === 0 ? inMemory : onHost, column: `js ${subprotocol}` }
  )));
}

async function playAll() {
  const only = process.env.PARLEY_ONLY?.split("\n");
  const waiting = runs.filter((run) => only?.includes(run.scenario.file) ?? true);
  await Promise.all(Array.from({ length: atOnce }, async () => {
    for (let run; (run = waiting.shift()) !== undefined; ) {
      const { scenario, subprotocol, sdk, column } = run;
      const begun = performance.now();
      run.error = await play(control, scenario, subprotocol, sdk).then(() => undefined, (e) => e);
      run.ms = performance.now() - begun;
      if (run.error === undefined) continue;
      const setting = [column, `${sdk.name} store`, ...(scenario.flags ?? [])].join(" ");
      console.error(`${scenario.file} (${setting}): ${scenario.name} (${scenario.proves}): ${run.error.message}\n`);
    }
  }));
}

/** Prints a table of seconds, and ends with a status that tells. */
function report() {
  const columns = options.sdk.flatMap((sdk) => subprotocols.map((subprotocol) => `${sdk} ${subprotocol}`));
  const width = Math.max(...scenarios.map((s) => s.file.length));
  console.log(["scenario".padEnd(width), ...columns.map((c) => c.padStart(8))].join("  "));
  for (const { file } of scenarios) {
    const cells = columns.map((column) => {
      const run = runs.find((r) => r.scenario.file === file && r.column === column);
      return run?.ms === undefined ? "-" : run.error !== undefined ? "FAILED" : (run.ms / 1000).toFixed(2);
    });
    console.log([file.padEnd(width), ...cells.map((c) => c.padStart(8))].join("  "));
  }
  const failed = runs.filter((run) => run.error !== undefined).length;
  console.log(`${scenarios.length} scenarios, ${failed === 0 ? "all passed" : `${failed} times failed`}`);
  process.exitCode = failed === 0 ? 0 : 1;
}
