// Times an upload of 100 MB on loopback with the built SDK: node test/upload.bench.mjs SERVER_BINARY...
// The servers take turns. "transfer" leaves out the SDK's hashing of the file.
import { spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import webSocket from "ws";
import { freePort } from "../../../web/test/server.mjs";
import { Client } from "../dist/index.js";

const rounds = 6;
const bytes = randomBytes(100e6);

async function start(binary) {
  const [data, address] = [mkdtempSync(tmpdir() + "/parley-bench-"), `127.0.0.1:${await freePort()}`];
  const server = spawn(binary, ["serve", "--dev", "--listen", address, "--data", data], { stdio: ["ignore", "pipe", "ignore"] });
  process.on("exit", () => {
    server.kill("SIGKILL");
    rmSync(data, { recursive: true, force: true, maxRetries: 5 });
  });
  await once(server.stdout, "data");
  const login = { method: "POST", headers: { "Content-Type": "application/json" }, body: '{"user":"ann"}' };
  const { token } = await (await fetch(`http://${address}/v1/dev/token`, login)).json();
  const client = await Client.open({ url: `ws://${address}/ws`, token: () => token, webSocket });
  return { binary, client, id: (await client.createGroup("Files", [])).id, whole: [], transfer: [] };
}

const servers = await Promise.all(process.argv.slice(2).map(start));
for (let round = 0; round < rounds; round++) {
  const file = new Blob([bytes.fill(round, 0, 8)]);
  for (const { client, id, whole, transfer } of servers) {
    const began = performance.now();
    let moved;
    await client.upload(id, file, { progress: () => (moved ??= performance.now()) });
    whole.push(performance.now() - began);
    transfer.push(performance.now() - moved);
  }
}
const median = (times) => Math.round(times.toSorted((a, b) => a - b)[times.length >> 1]);
for (const { binary, whole, transfer } of servers) {
  console.log(`${binary}: median ${median(whole)} ms, transfer ${median(transfer)} ms (${transfer.map(Math.round).join(" ")})`);
}
process.exit(0);
