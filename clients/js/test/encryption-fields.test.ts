// A proxy alters, removes and swaps each field of what a device receives, and adds leaves.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { isDeepStrictEqual } from "node:util";
import { ServerClock } from "../src/core/clock.js";
import { DEVICE_SCOPE, Mls } from "../src/encryption/mls.js";
import { TimerClock } from "../src/encryption/timer-clock.js";
import type { Message } from "../src/index.js";
import { fromHex, randomHex } from "../src/wire/bytes.js";
import { marshal, unmarshal } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { agree, Device, messages, shown, wasm } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const reads = (d: Device, id: string, want: string[]): Promise<void> => readable(() => shown(d.c, id), want);
const messagesIn = (m: wire.ServerMessage): wire.Message[] =>
  [m.message, ...(m.page?.items.map((i) => i.message) ?? [])].filter((w) => !!w);

/** Changes every message that a device receives. */
function tamper(d: Device, change: (w: wire.Message) => void): void {
  d.incoming = (m) => {
    messagesIn(m).forEach(change);
    return [m];
  };
}

async function pair(name: string, kind: "direct" | "group" = "direct"): Promise<[Device, Device, string]> {
  const [ann, bob] = [await device("ann-" + name), await device("bob-" + name)];
  const { id } = await (kind === "direct"
    ? ann.c.createDirect(bob.user, { encrypted: true })
    : ann.c.createGroup("g", [bob.user], { encrypted: true }));
  await ann.say(id, "first");
  await reads(bob, id, ["first"]);
  return [ann, bob, id];
}

/** What an app shows of a message, apart from its place, its time and its reactions. */
const seen = (m: Message) => ({
  from: m.from,
  own: m.own,
  kind: m.kind,
  text: m.text,
  data: m.data,
  replyTo: m.replyTo,
  forwarded: m.forwarded,
  mentions: m.mentions,
  media: m.media,
  metadata: m.metadata,
  imported: m.importedAt,
  event: m.event,
  edited: !!m.editedAt,
});
const reactions = (m: Message) => m.reactions.map((r) => JSON.stringify(r));

describe("a dishonest server", { concurrency: 4 }, () => {
  test("cannot change what a message shows", async () => {
    const [ann, bob, id] = await pair("fields", "group");
    const [live, absent] = [await device(ann.user), await device(ann.user)];
    await agree(id, ann, bob, live, absent);
    await absent.c.close();
    const blank = unmarshal("ServerMessage", marshal("ServerMessage", { message: { seq: 1 } })).message!;
    const forged: Partial<Record<keyof wire.Message, (w: wire.Message) => unknown>> = {
      from: (w) => (w.from === ann.user ? bob.user : ann.user),
      kind: () => wire.KIND_TEXT,
      text: () => "forged",
      data: (w) => w.data.map((b, i) => (i > 60 ? ~b : b)),
      event: () => ({ type: wire.EVENT_RENAMED, users: [], role: 0, title: "forged" }),
      replyTo: () => 1,
      forwarded: (w) => !w.forwarded,
      mentions: () => [""],
      media: () => [fromHex(randomHex(16))],
      imported: () => 1e6,
      metadata: () => '{"forged":1}',
      editedAt: (w) => w.at + 1,
      reactions: (w) =>
        [...w.reactions, ...w.reactions, { emoji: "💣", count: 1, mine: true, users: [ann.user] }].map((r) => ({
          ...r,
          mine: true,
          count: 9,
          users: [ann.user],
        })),
    };
    const cases = (Object.keys(forged) as (keyof wire.Message)[]).flatMap((field) =>
      ["alter", "remove", "swap"].map((how) => ({ field, how })),
    );
    const start = ann.c.conversation(id)!.last + 1;
    const caseOf = (seq: number) => cases[Math.floor((seq - start) / 2)];
    const twinOf = (seq: number) => start + ((seq - start) ^ 1);
    const honest = new Map<number, wire.Message>();
    const change = (w: wire.Message) => {
      const { field, how } = caseOf(w.seq) ?? {};
      if (field)
        Object.assign(w, {
          [field]: how === "alter" ? forged[field]!(w) : how === "remove" ? blank[field] : (honest.get(twinOf(w.seq)) ?? w)[field],
        });
    };
    live.incoming = (m) => {
      messagesIn(m).forEach(change);
      if (m.amendment) Object.assign(m.amendment, { by: ann.user, emoji: m.amendment.reactions[0]?.emoji ?? "", editedAt: 0 });
      return [m];
    };

    // Each case has a message of the own user and one of the other. Every version that they ever had is true.
    const versions = new Map<number, Message[]>();
    const remember = async () => {
      for (const m of await messages(ann.c, id)) versions.set(m.seq, [...(versions.get(m.seq) ?? []), m]);
    };
    for (const [i] of cases.entries()) {
      for (const [j, d] of [ann, bob].entries()) {
        const media = cases[i]!.field === "media" ? [await d.c.upload(id, new Blob([d.user]))] : [];
        await d.c.send(id, `${i} ${j}`, { replyTo: j * (start - 1), forwarded: j === 0, mentions: [d.user], media, metadata: { i, j } });
        await until("the receipt", () => d.c.drafts(id).every((draft) => draft.error));
        assert.deepEqual(d.c.drafts(id), []);
      }
    }
    await remember();
    const amended = [...versions.keys()].filter((seq) => ["data", "editedAt", "reactions"].includes(caseOf(seq)?.field ?? ""));
    for (const seq of amended) {
      await ((seq - start) % 2 ? bob : ann).c.edit(id, seq, `edited ${seq}`);
      await bob.c.react(id, seq, (seq - start) % 2 ? "👍" : "👎");
    }
    await eventually(async () => (await messages(ann.c, id)).filter((m) => m.editedAt && m.reactions.length).length, amended.length);
    await remember();
    const plain = new Device(parley, ann.user);
    tamper(plain, (w) => honest.set(w.seq, structuredClone(w)));
    await plain.open({ encryption: undefined as never });
    await eventually(async () => (await messages(plain.c, id)).length, versions.size);

    tamper(absent, change);
    await absent.online();
    await bob.say(id, "last");
    for (const d of [live, absent]) {
      await readable(async () => (await shown(d.c, id)).at(-1), "last");
      const all = (await messages(d.c, id)).filter((m) => caseOf(m.seq));
      assert.equal(all.length, 2 * cases.length);
      for (const m of all) {
        const { field, how } = caseOf(m.seq)!;
        const what = `${how} ${field}: ${JSON.stringify(seen(m))} ${reactions(m)}`;
        assert.ok(
          reactions(m).every((r) => reactions(versions.get(m.seq)!.at(-1)!).includes(r)),
          what,
        );
        if (m.unreadable) {
          assert.ok(["kind", "data", "editedAt"].includes(field), what);
          assert.deepEqual([m.text, m.replyTo, m.mentions, m.media, m.metadata], [undefined, undefined, [], [], undefined], what);
        } else {
          assert.ok(
            versions.get(m.seq)!.some((v) => isDeepStrictEqual(seen(v), seen(m))),
            what,
          );
        }
      }
    }
  });

  test("cannot make a reply answer another question", async () => {
    const [ann, bob, id] = await pair("reply");
    const laptop = await device(ann.user);
    await agree(id, ann, bob, laptop);
    await laptop.c.close();
    const questions: wire.Message[] = [];
    tamper(bob, (w) => questions.push(structuredClone(w)));
    await ann.say(id, "Lunch?", "May I have your car?");
    await reads(bob, id, ["first", "Lunch?", "May I have your car?"]);
    await bob.c.send(id, "Yes", { replyTo: 3 });
    await reads(ann, id, ["first", "Lunch?", "May I have your car?", "Yes"]);
    tamper(laptop, (w) => (w.data = w.seq === 3 || w.seq === 4 ? questions.find((q) => q.seq === 7 - w.seq)!.data : w.data));
    await laptop.online();
    await eventually(
      async () => (await messages(laptop.c, id)).slice(1).map((m) => [m.text, m.replyTo]),
      [
        ["May I have your car?", undefined],
        ["Lunch?", undefined],
        ["Yes", 4],
      ],
    );
  });

  for (const kind of ["direct", "group"] as const) {
    for (const from of ["", "bob-" + kind, "eve"]) {
      test(`cannot add a third user's key to a ${kind} conversation and send as "${from}"`, async () => {
        const [ann, bob, id] = await pair(kind + from, kind);
        await Promise.all([ann.c.close(), bob.c.close()]);
        // The proxy puts Eve's commit and message in the place of those of Bob's new phone.
        const phone = new Device(parley, bob.user);
        let latest: wire.Entry | undefined;
        phone.incoming = (m) => {
          latest ??= m.group?.latest;
          return [m];
        };
        await phone.online();
        await phone.say(id, "real");
        await phone.c.close();
        const eve = await Mls.create(wasm);
        for (const scope of [DEVICE_SCOPE, id]) eve.load(scope, []);
        eve.createDevice("eve", randomHex(16));
        const { groupInfo, tree, roster } = latest!.handshake!;
        const joined = eve.commit(id, { type: "join", groupInfo, tree: tree!.data, roster }, Date.now());
        eve.confirm(id, Date.now());
        const data = eve.encrypt(id, marshal("Content", { kind: wire.KIND_TEXT, text: "forged" }));
        ann.incoming = (m) => {
          for (const { handshake: h } of m.groupLog?.entries ?? []) {
            if (h?.type === wire.HANDSHAKE_JOIN) Object.assign(h, { commit: { data: joined.commit }, roster: joined.roster });
          }
          for (const w of messagesIn(m))
            if (w.from === bob.user && w.data.length > 0) Object.assign(w, { from: from.replace(/^bob.*/, bob.user), data });
          return [m];
        };
        await ann.online();
        await reads(ann, id, ["first", "<invalid>"]);
        if (kind === "direct")
          await until("a new group", () => ann.requests.filter((q) => q.commit?.handshake?.type === wire.HANDSHAKE_CREATE).length > 1);
        else await eventually(async () => (await ann.c.encryption.status(id)).unverified!.some((d) => d.user === ""), true);
      });
    }
  }
});

test("a device deletes a message under a timer by itself", async (t) => {
  const [ann, bob, id] = await pair("timer");
  await ann.c.setTimer(id, 3600);
  await until("the timer", () => ann.c.conversation(id)!.timer === 3600);
  // One message seems an hour old when it arrives. The other expires while the device is offline.
  tamper(bob, (w) => (w.at -= w.seq === 4 ? 3600e6 : 0));
  await ann.say(id, "marker-old", "marker-new");
  await reads(bob, id, ["first", "marker-new"]);
  await bob.c.close();
  const now = Date.now();
  t.mock.method(Date, "now", () => now + 3_601_000);
  await bob.open({ url: `ws://${parley.address}/nowhere` });
  await readable(() => shown(bob.c, id), ["first"]);
  // The device's clock has only hidden it. An hour of running time deletes it, and that time adds up over restarts.
  assert.match(await bob.stored(), /marker-new/);
  await bob.c.close();
  const [[, clock] = assert.fail("no clock")] = await bob.keys.read("clock", "clock\0", 1);
  const { time, lead } = JSON.parse(Buffer.from(clock).toString()) as { time: number; lead: number };
  await bob.keys.write(new Map([["clock", Buffer.from(JSON.stringify({ time: time + 3_601_000, lead }))]]));
  await bob.open({ url: `ws://${parley.address}/nowhere` });
  await eventually(
    async () => /marker/.test((await bob.stored()) + JSON.stringify((await bob.store.messages(id, 1, 9, 9)).map((m) => m.text))),
    false,
  );
  assert.deepEqual(await shown(bob.c, id), ["first"]);
});

test("a wrong clock destroys no message under a timer", async (t) => {
  const [ann, bob, id] = await pair("wrong-clock");
  await ann.c.setTimer(id, 3600);
  await until("the timer", () => ann.c.conversation(id)!.timer === 3600);
  const { now } = Date;
  let wrong = 0;
  t.mock.method(Date, "now", () => now() + wrong);
  const token = parley.token(bob.user);
  const texts = ["first"];
  for (const hours of [2, -2]) {
    await bob.c.close();
    wrong = 0;
    texts.push(`${hours} hours`);
    await ann.say(id, texts.at(-1)!);
    await ann.c.close();
    wrong = hours * 3_600_000;
    await bob.online({ token: () => token });
    await reads(bob, id, texts);
    wrong = 0;
    await ann.online();
  }

  // The clock is set forward while the device is offline, which it cannot tell from a sleep.
  await Promise.all([ann.c.close(), bob.c.close()]);
  wrong = 86_400_000;
  await bob.open({ url: `ws://${parley.address}/nowhere`, token: () => token });
  await reads(bob, id, ["first"]);
  await bob.c.close();
  await bob.online({ token: () => token });
  await reads(bob, id, texts);

  // The server's clock deletes them, also if it went back before.
  for (const shift of [-86_400e6, -86_400e6 + 3_700e6]) {
    await bob.c.close();
    bob.incoming = (m) => {
      for (const reply of [m.keyStatus, m.group]) if (reply) reply.now += shift;
      return [m];
    };
    await bob.online({ token: () => token });
    await reads(bob, id, shift === -86_400e6 ? texts : ["first"]);
  }
  await eventually(async () => / hours/.test(await bob.stored()), false);
});

// During a jump of its clock, the server dates messages by the new time, and reports the old one until the jump is confirmed.
for (const [end, datedHours] of [
  ["the server's clock", 3],
  ["running time", 300],
] as const) {
  test(`a timer survives a jump before its message, and ends by ${end}`, async () => {
    const [jump, minute] = [3 * 3600e6, 60e6];
    const [ann, bob, id] = await pair(`ahead-${datedHours}`);
    await ann.c.setTimer(id, 3600);
    await until("the timer", () => ann.c.conversation(id)!.timer === 3600);
    await ann.say(id, "marker-before");
    await reads(bob, id, ["first", "marker-before"]);
    const before = bob.c.conversation(id)!.last;
    const reconnect = async (reported: number): Promise<void> => {
      await bob.c.close();
      bob.incoming = (m) => {
        for (const w of messagesIn(m)) if (w.seq > before) w.at += datedHours * 3600e6;
        for (const reply of [m.keyStatus, m.group]) if (reply) reply.now += reported;
        return [m];
      };
      await bob.online();
    };
    await reconnect(0);
    await ann.say(id, "marker-after");
    await reads(bob, id, ["first", "marker-before", "marker-after"]);

    for (const passed of [0, 30 * minute]) {
      await reconnect(jump + passed);
      await eventually(async () => /marker-before/.test(await bob.stored()), false);
      assert.match(await bob.stored(), /marker-after/);
      await reads(bob, id, ["first", "marker-after"]);
    }
    if (end === "running time") {
      await bob.c.close();
      const [[, stored] = assert.fail("no clock")] = await bob.keys.read("clock", "clock\0", 1);
      const clock = JSON.parse(Buffer.from(stored).toString()) as { time: number };
      await bob.keys.write(new Map([["clock", Buffer.from(JSON.stringify({ ...clock, time: clock.time + 61 * 60_000 }))]]));
      await bob.open({ url: `ws://${parley.address}/nowhere` });
    } else {
      await reconnect(jump + 61 * minute);
    }
    await eventually(async () => /marker-after/.test(await bob.stored()), false);
  });
}

test("alternating reports count a jump once", () => {
  const clock = new TimerClock(new ServerClock());
  const jump = 3 * 3_600_000;
  for (const reported of [jump, 0, 0, jump, 0, jump]) {
    clock.heard(reported, 0);
    assert.equal(Math.round(clock.certain / jump), 1);
  }
  assert.equal(clock.of(jump), jump);
});

test("a device that returns after 125 days reads its welcome before it deletes old key packages", async () => {
  const [ann, bob] = [await device("ann-away"), await device("bob-away")];
  await bob.c.close();
  const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
  await ann.say(id, "waited");
  await ann.c.close();
  bob.incoming = (m) => {
    if (m.keyStatus) m.keyStatus.now += 125 * 86_400e6;
    return [m];
  };
  const before = bob.requests.length;
  await bob.open();
  await until("new packages", () => bob.requests.slice(before).some((q) => q.publishKeys?.lastResort.length));
  await reads(bob, id, ["waited"]);
});

test("the last-resort package is renewed after a day", async () => {
  const ann = await device("ann-renew");
  await ann.c.close();
  const renewals = () => ann.requests.filter((q) => q.publishKeys?.lastResort.length).length;
  ann.incoming = (m) => {
    if (m.keyStatus && renewals() === 1) m.keyStatus.expires -= 86_400e6;
    return [m];
  };
  await ann.open();
  await until("a renewal", () => renewals() === 2);
});
