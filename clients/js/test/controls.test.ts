// Permissions, silences, slow mode, mentions of everyone, and servers without these features.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore } from "../src/index.js";
import { message, refuse, room, sent, state, textsOf, withFake } from "./fake.js";
import { eventually } from "./wait.js";

const welcome = { features: ["cards", "controls"] };
const card = { type: "shop.offer" };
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

test(
  "a server without the features gets none of their requests",
  withFake(async (fake) => {
    const c = await fake.open();
    await c.send(room(), "early", { card });
    await c.send(room(), "plain");
    const s = await fake.accept();
    s.states = [state()];
    s.welcome();
    s.reply(await s.sendOf(), refuse(1005, { expected: 1 }));
    const again = await s.sendOf();
    assert.deepEqual(textsOf([again]), ["1 plain"]);
    s.reply(again, sent(1));
    await eventually(() => c.drafts(room()).map((d) => d.error?.code), ["unsupported"]);
    const calls = [
      () => c.send(room(), "late", { card }),
      () => c.send(room(), "all", { mentionsEveryone: true }),
      () => c.resend(c.drafts(room())[0]!),
      () => c.edit(room(), 1, "plain", { card }),
      () => c.control(room(), { frozen: true }),
      () => c.silence(room(), "bob", undefined),
    ];
    for (const call of calls) await assert.rejects(call, { code: "unsupported" });
    assert.ok(!s.seen.some((q) => q.send?.card || q.edit || q.control || q.silence));
  }),
);
