// The load generator imitates this SDK, and bench/sdk_test.go holds it to the same trace.
// After a change to the SDK's requests, update the trace and then bench/sdk.go.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { toHex } from "../src/wire/bytes.js";
import { decode } from "../src/wire/codec.js";
import type * as wire from "../src/wire/schema.js";
import { fakeClock } from "./fake-clock.js";
import { Fake, message, room, sent, state } from "./fake.js";

interface Step {
  about: string;
  do: "receive" | "open" | "write";
  chat: number;
  ms: number;
  frames: string[];
}

const trace = JSON.parse(readFileSync(`${process.env.PARLEY_JS}../../bench/testdata/sdk-trace.json`, "utf8")) as Step[];
const renderTime = 30;
const typingTime = 6_000;
const chatOf = (id: Uint8Array) => parseInt(toHex(id), 16);

function describe(r: wire.Request): string {
  if (r.typing) return `typing ${chatOf(r.typing.conversation)} ${r.typing.active}`;
  if (r.watch) return `watch ${r.watch.conversations.map(chatOf).join()}`;
  if (r.send) return `send ${chatOf(r.send.conversation)}`;
  const marks = r.acknowledge?.marks.map((m) => `mark ${chatOf(m.conversation)} delivered ${m.delivered} read ${m.read}`);
  return (marks ?? Object.keys(r).filter((key) => r[key as keyof wire.Request])).join(", ");
}

test("a chat screen makes the requests that the load generator makes", async (t) => {
  const clock = fakeClock(t);
  const fake = Fake.inMemory();
  t.after(() => fake.stop());
  const c = await fake.open();
  const s = await fake.accept();
  s.states = [1, 2, 3].map((n) => state({ n }));
  s.auto.profiles = true;
  s.welcome();

  let elapsed = 0;
  async function pass(ms: number): Promise<void> {
    for (elapsed = 0; elapsed < ms; elapsed += 20) await clock.run(20);
  }
  let open = 1;
  c.watch([room(open)]);
  await pass(2_000);

  const last = [0, 0, 0, 0];
  const frames: string[] = [];
  s.ws.on("message", (data: Buffer, binary) => {
    const requests = decode("Request", binary ? data : data.toString());
    const texts = requests.map((r) => describe(r) + (r.id ? " with ID" : ""));
    frames.push(`${(Math.floor(elapsed / 100) / 10).toFixed(1)} s: ${texts.join(" + ")}`);
    for (const r of requests) if (r.send) s.reply(r, sent(++last[chatOf(r.send.conversation)]!));
  });

  const got: Step[] = [];
  for (const step of trace) {
    const id = room(step.chat);
    if (step.do === "receive") {
      s.say({ message: message(++last[step.chat]!, { n: step.chat }) });
    } else {
      open = step.chat;
      c.watch([id]);
    }
    if (step.do === "write") {
      for (let ms = 0; ms < typingTime; ms += 200) setTimeout(() => c.typing(id, true), renderTime + ms);
      setTimeout(() => void c.send(id, "hello"), renderTime + typingTime);
    } else if (open === step.chat) {
      setTimeout(() => void c.markRead(id), renderTime);
    }
    await pass(step.ms);
    got.push({ ...step, frames: frames.splice(0) });
  }
  assert.deepEqual(got, trace);
});
