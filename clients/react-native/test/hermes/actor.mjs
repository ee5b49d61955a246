// The actor of clients/conformance: passes its lines to and from Hermes.
import { eachLine } from "../../../conformance/lines.mjs";
import { startHermes } from "./vm.mjs";

const vm = startHermes((line) => void process.stdout.write(`${line}\n`));
let ended = false;
void eachLine(process.stdin, vm.send).then(() => {
  ended = true;
  vm.stop();
});
await vm.exited;
process.exit(ended ? 0 : 1);
