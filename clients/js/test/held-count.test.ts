// The count that `messagesMax` limits, and the erasure pass of a paused phone. The core runs without a connection.
import assert from "node:assert/strict";
import { test } from "node:test";
import { Core, type CoreOptions } from "../src/core/core.js";
import { screen } from "../src/encryption/boundary.js";
import { Pauser } from "../src/host/pauser.js";
import { MemoryStore } from "../src/index.js";
import { marshal, unmarshal, type Init } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { message, room, state } from "./fake.js";

const received = (m: Init<wire.ServerMessage>) => unmarshal("ServerMessage", marshal("ServerMessage", m));
const stateAt = (last: number) => received({ state: state({ last, kind: wire.CONVERSATION_GROUP }) }).state!;
const items = [{ message: message(1) }, { withheld: { from: 2, to: 99, reason: wire.NOT_YOURS } }, { message: message(100) }] as const;

/** Returns a core with two chats, each of which holds two messages and a long range without any. */
async function loaded(hooks?: object) {
  const core = await Core.load({ messagesMax: 1_000, hooks } as CoreOptions, new MemoryStore(), { user: "ann", tenant: 0 }, () => {});
  const { page } = received({ page: { last: 100, from: 1, to: 100, items: [...items] } });
  for (const n of [1, 2]) core.inbox.takePage(core.inbox.takeState(room(n), stateAt(100))!, page!, 0);
  await core.committed();
  return core;
}

async function restore(core: Core) {
  core.meta.incarnation++;
  const v = core.inbox.takeState(room(), stateAt(50))!;
  const { page } = received({ page: { last: 50, from: 1, to: 50, items: [{ message: message(1, { from: "cem" }) }] } });
  await core.restorer.compare(v, page!, 50, 0, () => true);
}

for (const [name, dropOne] of Object.entries<(core: Core) => unknown>({
  "a restore": restore,
  "the start of encryption": (core) => screen(core, core.known(room()), 1),
  "an expiry": (core) => core.amender.hide(core.known(room()), 50, 100),
})) {
  test(`after ${name}, the count is that of the stored messages`, async () => {
    const core = await loaded();
    await dropOne(core);
    await core.committed();
    assert.deepEqual([core.cache.size, (await core.store.messages(room(), 1, 100, 100)).length], [3, 1]);
  });
}

test("an erasure pass continues when a phone resumes", async () => {
  const pause = new Pauser(false);
  const core = await loaded({ pause, shown: () => {} });
  const sender = async () => (await core.store.messages(room(), 1, 1, 1))[0]!.from;
  pause.attach(core);
  await pause.pause(0);
  core.erasures.add("bob", Infinity);
  await core.writer.running;
  assert.equal(await sender(), "bob");
  pause.resume();
  await core.settled();
  assert.equal(await sender(), "");
});
