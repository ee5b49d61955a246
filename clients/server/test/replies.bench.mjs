// Measures how long after its last part a streamed reply is stored, in each server SDK. See docs/internals/benchmarks.md.
import assert from "node:assert/strict";
import { setTimeout } from "node:timers/promises";
import { latencyMs, withLatency } from "../../../web/test/realistic.mjs";
import { setUp } from "./writers.mjs";

const parts = Array.from({ length: 500 }, (_, i) => `word${i} `);
const partEveryMs = 5;
const rounds = Number(process.env.ROUNDS || 5);
assert.ok(Number.isInteger(rounds) && rounds > 0, "ROUNDS must be a whole number from 1");

const { server, sdks, startWriter, newChat, lastMessage } = await setUp();
const network = await withLatency(server.port);

/** Returns the milliseconds from the last part to the call's return. The parts do not wait for the SDK. */
async function measure(writer) {
  const chat = await newChat();
  writer.write(`!start ${chat}`, "!echo");
  assert.equal(await writer.read(), "echo");
  for (const part of parts) {
    await setTimeout(partEveryMs);
    writer.write(part);
  }
  const last = performance.now();
  writer.write("!end");
  assert.equal(await writer.read(), "ok");
  const elapsed = performance.now() - last;
  assert.equal((await lastMessage(chat)).text, parts.join(""));
  return Math.round(elapsed);
}

const runs = sdks.map((sdk) => ({ sdk, writer: startWriter(sdk, network.url), times: [] }));
try {
  for (let round = 0; round < rounds; round++) for (const { writer, times } of runs) times.push(await measure(writer));
  console.log(`From the last of ${parts.length} parts to the end of the reply, with ${latencyMs} ms of latency, in ${rounds} runs:`);
  for (const { sdk, times } of runs) {
    times.sort((a, b) => a - b);
    console.log(`${sdk.padEnd(18)} median ${times[rounds >> 1]} ms, slowest ${times.at(-1)} ms`);
  }
} finally {
  await Promise.all(runs.map(({ writer }) => writer.stop()));
  network.close();
  await server.stop();
}
