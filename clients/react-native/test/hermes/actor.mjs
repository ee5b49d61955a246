// The actor of clients/conformance: passes its lines to and from Hermes.
import { createInterface } from "node:readline";
import { startHermes } from "./vm.mjs";

const vm = startHermes((line) => void process.stdout.write(`${line}\n`));
let ended = false;
createInterface({ input: process.stdin })
  .on("line", vm.send)
  .on("close", () => {
    ended = true;
    vm.stop();
  });
await vm.exited;
process.exit(ended ? 0 : 1);
