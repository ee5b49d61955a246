// Cancelling drafts, whatever makes one wait, against a scripted server.
import assert from "node:assert/strict";
import { test } from "node:test";
import { MemoryStore, type Client } from "../src/index.js";
import { refuse, room, sent, state, textsOf, withFake, type FakeConnection } from "./fake.js";
import { until } from "./wait.js";

const three = ["one", "two", "three"];
const sendAll = (c: Client, id = room()) => Promise.all(three.map((text) => c.send(id, text)));

/** Has the server refuse three drafts for an hour. */
const refusedWith = (code: number) => async (c: Client, s: FakeConnection) => {
  await sendAll(c);
  (await s.sends(3)).forEach((r, i) => s.reply(r, i ? refuse(1005, { expected: 1 }) : refuse(code, { retryAfterMs: 3_600_000 })));
  s.say({ state: state({ version: 2, archived: true }) });
  await until("the refusals have arrived", () => c.conversation(room())!.archived);
};

const causes = {
  async "no connection"(c: Client, s: FakeConnection) {
    s.say({ goingAway: { retryAfterMs: 3_600_000 } });
    await until("offline", () => c.connection.status === "offline");
    await sendAll(c);
  },
  "slow mode": refusedWith(1008),
  overload: refusedWith(1001),
};

for (const [cause, wait] of Object.entries(causes)) {
  for (const restart of [false, true]) {
    test(
      `a draft that waits because of ${cause} can be cancelled${restart ? " after a restart" : ""}`,
      withFake(async (fake) => {
        for (const [index, cancelled] of three.entries()) {
          const store = new MemoryStore();
          const { c, s } = await fake.online([state()], { store });
          await wait(c, s);
          if (!restart) await c.discard(c.drafts(room())[index]!);
          await c.close();
          const again = await fake.open({ store });
          if (restart) await again.discard(again.drafts(room())[index]!);
          const next = await fake.accept();
          next.welcome({ stream: 8n });
          const sends = await next.sends(2);
          const expected = three.filter((text) => text !== cancelled).map((text, i) => `${i + 1} ${text}`);
          assert.deepEqual(textsOf(sends), expected);
          sends.forEach((r, i) => next.reply(r, sent(i + 1)));
          await again.close();
        }
      }),
    );
  }
}

test(
  "a draft behind a full window can be cancelled, and one that is in flight cannot",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state()], {}, { requestsMax: 2 });
    const [one, two] = await sendAll(c);
    const [first] = await s.sends(1);
    await assert.rejects(c.discard(one!), { code: "bad_request", message: /may already be sent/ });
    await c.discard(two!);
    s.reply(first!, sent(1));
    assert.deepEqual(textsOf(await s.sends(1)), ["2 three"]);
  }),
);

test(
  "a cancelled draft's number stays empty while a later draft can still arrive",
  withFake(async (fake) => {
    const { c, s } = await fake.online([state()]);
    const [one] = await sendAll(c);
    s.reply((await s.sends(3))[0]!, refuse(1008));
    s.close(1001);
    const next = await fake.accept();
    await c.discard(one!);
    next.welcome({ stream: 8n });
    for (const number of [2, 3]) {
      const r = await next.request();
      assert.equal(r.findSent?.number, number);
      next.reply(r, refuse(1006));
    }
    const sends = await next.sends(2);
    assert.deepEqual([sends[0]!.send!.stream, ...textsOf(sends)], [8n, "1 two", "2 three"]);
  }),
);

test(
  "the key of a cancelled draft can be used again at once",
  withFake(async (fake) => {
    const store = new MemoryStore();
    const c = await fake.open({ store });
    const draft = await c.send(room(), "typo", { key: "k" });
    await Promise.all([c.discard(draft), c.send(room(), "right", { key: "k" })]);
    assert.deepEqual([c.drafts(room())[0]?.text, (await store.load()).drafts[0]?.text], ["right", "right"]);
  }),
);
