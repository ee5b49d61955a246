// A former member who is added again, and may have been given the history.
import assert from "node:assert/strict";
import { test } from "node:test";
import { fromHex } from "../src/wire/bytes.js";
import * as wire from "../src/wire/schema.js";
import { message, next, pageOf, room, state, withFake } from "./fake.js";

test(
  "what was withheld is fetched again once the user joins again",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state({ last: 5, delivered: 5 })]);
    const added = (seq: number) => message(seq, { kind: wire.KIND_SYSTEM, event: { type: wire.EVENT_ADDED, users: ["ann"] } });
    const first = c.history(room(), {});
    const items = [{ withheld: { from: 1, to: 4, reason: wire.NOT_YOURS } }, { message: added(5) }];
    s.reply(await s.request(), { page: { conversation: fromHex(room()), last: 5, from: 1, to: 5, items } });
    assert.deepEqual(
      (await first).items.map((i) => i.type),
      ["withheld", "message"],
    );

    const received = next(c, "messages");
    s.say({ message: added(6) });
    await received;
    assert.deepEqual((await c.messages(room())).holes, [{ from: 1, to: 4 }]);
    const second = c.history(room(), {});
    let r = await s.request();
    while (!r.history) r = await s.request();
    s.reply(r, pageOf(1, 4, 6));
    assert.deepEqual(
      (await second).items.map((i) => i.type),
      Array(6).fill("message"),
    );
  }),
);
