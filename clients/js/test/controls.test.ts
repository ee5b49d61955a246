// Permissions, silences, slow mode, and mentions of everyone.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore } from "../src/index.js";
import { message, refuse, room, sent, state, textsOf, withFake } from "./fake.js";
import { eventually } from "./wait.js";

const welcome = { features: ["cards", "controls"] };
const ten = Array.from({ length: 10 }, (_, i) => String(i + 1));

test(
  "ten drafts wait for each interval of slow mode, and keep their numbers",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state()], {}, welcome);
    await Promise.all(ten.map((text) => c.send(room(), text)));
    for (let i = 0, due = 0; i < ten.length; i++) {
      const round = await s.sends(ten.length - i);
      assert.ok(performance.now() >= due);
      assert.deepEqual(
        textsOf(round),
        ten.slice(i).map((n) => `${n} ${n}`),
      );
      due = performance.now() + 20;
      round.forEach((q, n) => s.reply(q, n === 0 ? sent(i + 1) : refuse(1008, { retryAfterMs: 20 })));
    }
    const texts = async () => (await c.history(room())).items.map((m) => m.type === "message" && m.text);
    await eventually(texts, ten);
    assert.ok(s.seen.some((q) => q.state));
  }),
);

test(
  "a silence ends without a push, also after a restart",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const silenced = (n: number, ms: number) => state({ n, may: 1, mayAfterSilence: 3, silencedUntil: (Date.now() + ms) * 1000 });
    const { c } = await fake.online([silenced(1, 200), silenced(2, 1_000), silenced(3, 1e12)], { store }, welcome);
    await eventually(() => c.conversation(room(1))!.may, ["read", "send"]);
    await c.close();
    const offline = await fake.open({ store });
    await eventually(() => offline.conversation(room(2))!.may, ["read", "send"]);
    assert.equal(offline.conversation(room(2))!.silencedUntil, undefined);
    assert.deepEqual(offline.conversation(room(3))!.may, ["read"]);
  }),
);

test(
  "conversations that were stored without permissions are synced again, once",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const cursors = [];
    for (const may of [0, 0, 1, 1]) {
      const { c, s } = await fake.online([state({ may })], { store }, may ? welcome : {});
      assert.deepEqual(c.conversation(room())!.may, may ? ["read"] : undefined);
      cursors.push(s.seen.find((q) => q.sync)!.sync!.cursor.length);
      await c.close();
    }
    assert.deepEqual(cursors, [0, 1, 0, 1]);
  }),
);

test(
  "a mention of everyone counts once, not for its author, and until it is read or deleted",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state()], {}, welcome);
    const all = [{}, { mentions: ["ann"] }, {}, { from: "ann" }];
    s.say(...all.map((m, i) => ({ message: message(i + 1, { ...m, mentionsEveryone: true }) })));
    await eventually(() => [c.conversation(room())!.last, c.conversation(room())!.mentions], [4, 3]);
    await c.markRead(room(), 1);
    await eventually(() => c.conversation(room())!.mentions, 2);
    s.say({ amendment: { conversation: state().conversation, seq: 3, version: 9, deleted: true } });
    await eventually(() => c.conversation(room())!.mentions, 1);
  }),
);
