// Using a conversation by the ID that the backend knows, right after `open`.
import assert from "node:assert/strict";
import { test } from "node:test";
import { normalizeId, sameId, toUuid, type ConversationEvent } from "../src/index.js";
import { ownerOf } from "../src/owner.js";
import { fromHex } from "../src/wire/bytes.js";
import { message, room, state, withFake } from "./fake.js";
import { until } from "./wait.js";

test("IDs convert and compare in either spelling", () => {
  const [uuid, plain] = ["0b5e7c1a-33f0-4d2e-9a41-7f6c5d4e3b2a", "0b5e7c1a33f04d2e9a417f6c5d4e3b2a"];
  for (const id of [uuid, plain, uuid.toUpperCase()])
    assert.deepEqual([normalizeId(id), toUuid(id), sameId(id, plain)], [plain, uuid, true]);
  assert.equal(sameId(uuid, room()), false);
});

test(
  "a subscription by UUID gets the events of that conversation only, until it ends",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state(), state({ n: 2 })]);
    const events: ConversationEvent[] = [];
    const stop = c.subscribe(toUuid(room()).toUpperCase(), (e) => events.push(e));
    s.say({ message: { ...message(1), conversation: fromHex(room(2)) } });
    s.say({ message: message(1) });
    await until("the message", () => events.some((e) => e.type === "messages"));
    assert.deepEqual([...new Set(events.map((e) => e.id))], [room()]);

    stop();
    const before = events.length;
    s.say({ message: message(2) });
    await until("the next message", () => c.conversation(room())!.last === 2);
    assert.equal(events.length, before);
    assert.throws(() => c.subscribe("order-1", () => undefined), { code: "unknown" });
  }),
);

test(
  "history right after open waits for the connection, but not for the sync",
  withFake(async (fake) => {
    const c = await fake.open();
    const page = c.history(toUuid(room()));
    const s = await fake.accept();
    s.auto.state = s.auto.sync = false;
    s.welcome();
    assert.ok((await s.request()).sync);
    s.reply(await s.request(), { state: state({ last: 1, delivered: 1, read: 1 }) });
    s.reply(await s.request(), { page: { conversation: fromHex(room()), from: 1, to: 1, last: 1, items: [{ message: message(1) }] } });
    assert.equal((await page).items.length, 1);
    assert.equal(c.conversation(room())!.last, 1);

    s.auto.state = true; // answers not_member
    await assert.rejects(c.history(room(9)), { code: "unknown" });
  }),
);

test("the user ID can come from another claim than sub", () => {
  const token = `e30.${Buffer.from(JSON.stringify({ sub: "pairwise", oid: "ann" })).toString("base64url")}.x`;
  assert.deepEqual([ownerOf(token).user, ownerOf(token, "oid").user, ownerOf(token, "uid").user], ["pairwise", "ann", ""]);
});
