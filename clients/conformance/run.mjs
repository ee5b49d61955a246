// Runs conformance suites with an SDK's actor. See README.md.
import { parseArgs } from "node:util";
import { Control } from "../js/scenario/stage.mjs";
import { Lab, nodeActor } from "./lab.mjs";
import { ActorProcess } from "./process.mjs";

const suites = ["scenarios", "features", "faults", "kills", "background", "together", "bench"];
const usage = `usage: run.mjs SUITE... [--only TEXT] [--jobs N] [--host NAME=PROGRAM]... [-- ACTOR COMMAND]\nsuites: ${suites.join(", ")}`;

const split = process.argv.includes("--") ? process.argv.indexOf("--") : process.argv.length;
const { values: options, positionals: chosen } = parseArgs({
  args: process.argv.slice(2, split),
  allowPositionals: true,
  options: {
    only: { type: "string", default: "" },
    jobs: { type: "string", default: "3" },
    host: { type: "string", multiple: true, default: [] },
  },
});
if (
  chosen.length === 0 ||
  chosen.some((name) => !suites.includes(name)) ||
  !(options.jobs >= 1) ||
  options.host.some((host) => !host.includes("="))
) {
  console.error(usage);
  process.exit(2);
}
const command = split + 1 < process.argv.length ? process.argv.slice(split + 1) : nodeActor;
const hosts = new Map(options.host.map((host) => [host.slice(0, host.indexOf("=")), [host.slice(host.indexOf("=") + 1)]]));

const only = process.env.PARLEY_ONLY?.split("\n"); // whole names, with which the gate repeats the tests that have failed
const waiting = [];
for (const suite of chosen) {
  const { tests } = await import(`./${suite}.mjs`);
  for (const [name, test] of Object.entries(tests({ hosts, all: options.only !== "" }))) {
    if (only !== undefined && !only.includes(`${suite}/${name}`)) continue;
    if (`${suite}/${name}`.includes(options.only)) waiting.push({ name: `${suite}/${name}`, test });
  }
}
if (waiting.length === 0) {
  console.error(`no test is named like "${options.only}"`);
  process.exit(2);
}

let shared;
const run = {
  command,
  control: await Control.start(),
  sharedActor: () => (shared = shared === undefined || shared.failed ? new ActorProcess(command) : shared),
};
const failed = [];
const total = waiting.length;

async function work() {
  while (waiting.length > 0) {
    const next = waiting.shift();
    const lab = new Lab(run);
    const begun = performance.now();
    const report = (word) => console.log(`${word} ${next.name} (${((performance.now() - begun) / 1000).toFixed(1)} s)`);
    try {
      await next.test(lab);
      report("ok  ");
    } catch (error) {
      failed.push(next.name);
      report("FAIL");
      console.log(`${error.stack.includes(error.message) ? error.stack : error.message}\n${await lab.explain()}\n`);
    }
    await lab.end();
  }
}

await Promise.all(Array.from({ length: Number(options.jobs) }, work));
await shared?.stop();
await run.control.close();
for (const name of failed) console.log(`failed: ${name}`);
console.log(`${total - failed.length} passed, ${failed.length} failed`);
process.exitCode = failed.length === 0 ? 0 : 1;
