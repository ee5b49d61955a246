// Times the linking of a device, with the file store: npm run bench -- link MESSAGES
//
// Both devices are in this process. Memory is the highest use of the heap and of buffers after a collection, above that at the start.
// That of the import includes the new store's index of its keys, which is then measured alone.
import { setFlagsFromString } from "node:v8";
import { runInNewContext } from "node:vm";
import { FileEncryptionStore } from "../src/encryption-node.js";
import { encryption } from "../src/encryption.js";
import type { Client, Progress } from "../src/index.js";
import { wasm } from "./encrypted.js";
import { Parley } from "./parley.js";
import { until } from "./wait.js";

const burst = 100;

setFlagsFromString("--expose-gc");
const collect = runInNewContext("gc") as () => void;

/** Returns this process's CPU time in seconds. */
function cpu(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Returns the MiB of the heap and of buffers that survive a collection. */
function memory(): number {
  collect();
  const { heapUsed, arrayBuffers } = process.memoryUsage();
  return (heapUsed + arrayBuffers) / 2 ** 20;
}

/** Reports the time and the memory of a transfer. Collections do not count as time. */
async function measure(what: string, count: number, run: (onProgress: (p: Progress) => void) => Promise<void>): Promise<void> {
  let [paused, collecting, done] = [0, 0, 0];
  const used = () => {
    const [from, before] = [performance.now(), cpu()];
    const mib = memory();
    collecting += cpu() - before;
    paused += performance.now() - from;
    return mib;
  };
  const [start, cpuStart, base] = [performance.now(), cpu(), used()];
  let peak = base;
  await run((p) => ([done, peak] = [p.done, Math.max(peak, used())]));
  if (done !== count) throw new Error(`${what}: moved ${done} of ${count} messages`);
  const [seconds, cpuSeconds] = [(performance.now() - start - paused) / 1000, cpu() - cpuStart - collecting];
  const mib = peak - base;
  console.log(`${what} ${count} messages: ${seconds.toFixed(2)} s, ${cpuSeconds.toFixed(2)} s of CPU, ${mib.toFixed(1)} MiB`);
}

/** Reports the memory of an open store, without a client. */
async function measureStore(directory: string, count: number): Promise<void> {
  const store = new FileEncryptionStore(directory);
  await store.open();
  await store.read("", "~", 1); // which sorts the keys
  memory(); // buffers are freed after the collection that finds them
  const open = memory();
  await store.close();
  console.log(`store of ${count} messages: ${(open - memory()).toFixed(1)} MiB`);
}

export async function benchLink(count: number): Promise<void> {
  if (!Number.isSafeInteger(count) || count < 1) throw new Error("usage: npm run bench -- link MESSAGES");
  const parley = await Parley.start();
  const open = (name: string): Promise<Client> =>
    parley.online("ann", { encryption: encryption({ wasm, store: new FileEncryptionStore(`${parley.dir}/${name}`) }) });
  try {
    const phone = await open("phone");
    const { id } = await phone.createGroup("history", [], { encrypted: true });
    for (let sent = 0; sent < count; sent += burst) {
      await Promise.all(Array.from({ length: Math.min(burst, count - sent) }, (_, i) => phone.send(id, String(sent + i).padEnd(100))));
      await until("the outbox", () => phone.drafts(id).length === 0);
    }
    const laptop = await open("laptop");
    const code = await laptop.encryption.linkCode();
    await measure("upload", count, (onProgress) => phone.encryption.link(code, { onProgress }));
    await measure("import", count, (onProgress) => laptop.encryption.awaitLink({ onProgress }));
    await Promise.all([phone.close(), laptop.close()]);
    await measureStore(`${parley.dir}/laptop`, count);
  } finally {
    await parley.stop();
  }
}
