// A suspended user, and a conversation that the backend has deleted.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore } from "../src/index.js";
import { fromHex } from "../src/wire/bytes.js";
import { message, next, room, state, withFake } from "./fake.js";

test(
  "a suspended user's client keeps its outbox, and sends it once they are reinstated",
  withFake(async (fake) => {
    const { c, s: first } = await fake.online([state()]);
    let s = first;
    const { device } = s;
    await c.send(room(), "one");
    for (let i = 0; i < 3; i++) {
      const offline = next(c, "connection", (e) => e.connection.status === "offline");
      s.close(4103);
      const { connection } = await offline;
      assert.equal(connection.status === "offline" && connection.error?.code, "suspended");
      s = await fake.accept();
    }
    assert.equal(s.device, device);
    assert.deepEqual(
      c.drafts(room()).map((d) => d.text),
      ["one"],
    );
    s.states = [state()];
    s.welcome();
    assert.equal((await s.sends(1))[0]!.send!.text, "one");
  }),
);

test(
  "a deleted conversation leaves the store, unless the device knows a newer version",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const { c, s } = await fake.online([state(), state({ n: 2, version: 9 })], { store });
    const received = next(c, "messages");
    s.say({ message: message(1) });
    await received;
    const gone = next(c, "gone");
    for (const n of [2, 1]) s.say({ state: { conversation: fromHex(room(n)), version: 5, left: true, deleted: true } });
    assert.equal((await gone).id, room(1));
    assert.deepEqual(
      c.conversations().map((v) => v.id),
      [room(2)],
    );
    assert.deepEqual(await store.messages(room(1), 1, 1, 1), []);
  }),
);
