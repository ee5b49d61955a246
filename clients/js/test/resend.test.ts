// No silent loss: notes, resends and ticks, against the real server.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { encryption } from "../src/encryption.js";
import { Mls } from "../src/encryption/mls.js";
import { MemoryStore } from "../src/index.js";
import { marshal, unmarshal } from "../src/wire/codec.js";
import * as wire from "../src/wire/schema.js";
import { strictTest } from "../../../web/test/strict.mjs";
import { link } from "./accounts.js";
import { agree, Device, messages, wasm } from "./encrypted.js";
import { record } from "./fake.js";
import { Parley } from "./parley.js";
import { eventually, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const reads = (d: Device, id: string, want: string[]): Promise<void> =>
  eventually(
    async () =>
      (await messages(d.c, id)).map((m) =>
        m.deleted ? "<deleted>" : m.waiting ? "<waiting>" : m.unreadable ? `<${m.unreadable}>` : m.text,
      ),
    want,
  );
const asked = async (d: Device, id: string) => (await d.c.encryption.resendRequests(id)).map(({ user, seqs }) => [user, seqs]);
const marked = (d: Device, seq: number) =>
  until("the read mark", () => d.requests.some((q) => q.acknowledge?.marks.some((m) => m.read === seq)));

/** Returns a conversation in which Dora has confirmed message 2. */
async function pair(name: string): Promise<[Device, Device, string]> {
  const [ann, dora] = [await device("ann-" + name), await device("dora-" + name)];
  const { id } = await ann.c.createDirect(dora.user, { encrypted: true });
  await ann.say(id, "first");
  await eventually(() => ann.c.conversation(id)!.tick(2), "delivered");
  return [ann, dora, id];
}

describe("resends", { concurrency: 4 }, () => {
  test("after a reinstall, the author approves, and only what no device has decrypted is resent", async () => {
    strictTest();
    const [ann, lost, id] = await pair("reinstall");
    await lost.c.markRead(id);
    await eventually(() => ann.c.conversation(id)!.tick(2), "read");
    await lost.c.close();
    const long = "long".padEnd(55_000, "x");
    await ann.say(id, "typo", "deleted", long);
    await ann.c.edit(id, 3, "fixed");
    await ann.c.deleteForEveryone(id, [4]);
    const dora = await device(lost.user);
    await reads(dora, id, ["<history>", "<waiting>", "<deleted>", "<waiting>"]);
    await dora.c.markRead(id);
    await until("the watermark", () => ann.c.conversation(id)!.peer!.read === 5);
    await eventually(() => asked(ann, id), [[dora.user, [3, 5]]]);
    await eventually(() => [2, 3, 5].map((seq) => ann.c.conversation(id)!.tick(seq)), ["read", "sent", "sent"]);
    assert.deepEqual([await ann.c.encryption.lacking(id, 2), await ann.c.encryption.lacking(id, 3)], [[], [dora.user]]);
    assert.deepEqual((await ann.c.encryption.status(id)).unverified, [{ user: dora.user, device: dora.c.device }]);

    const events = record(dora.c, "messages", "amended");
    await ann.c.encryption.approveResend(id, dora.user);
    await reads(dora, id, ["<history>", "fixed", "<deleted>", long]);
    const changed = events.flatMap((e): unknown[] => (e.type === "amended" ? e.items.map((i) => i.type === "message" && i.seq) : [e.type]));
    assert.deepEqual(new Set(changed), new Set([3, 5]));
    assert.deepEqual([dora.c.conversation(id)!.unread, dora.c.conversation(id)!.preview!.text], [2, long]);
    await dora.c.markRead(id);
    await eventually(async () => [3, 5].map((seq) => ann.c.conversation(id)!.tick(seq)), ["read", "read"]);
    assert.deepEqual(await asked(ann, id), []);
    await eventually(async () => /AGE-SECRET-KEY/.test(await dora.stored()), false);
  });

  test("a request waits for an offline author, who resends to a restored device without asking", async () => {
    const [ann, old, id] = await pair("restored");
    const code = await old.c.encryption.enableBackup();
    await old.c.logOut();
    await ann.say(id, "missed");
    await ann.c.close();
    const dora = await device(old.user);
    await dora.c.encryption.restore(code);
    await reads(dora, id, ["first", "<waiting>"]);
    await dora.c.markRead(id);
    await marked(dora, 3);
    await dora.c.close();
    const ticks = new Set<unknown>();
    await ann.online();
    ann.c.on("conversation", () => ticks.add(ann.c.conversation(id)!.tick(3)));
    await eventually(() => ann.c.conversation(id)!.tick(2), "read");
    assert.deepEqual([...ticks.add(ann.c.conversation(id)!.tick(3))], ["sent"]);
    await dora.online();
    await reads(dora, id, ["first", "missed"]);
    await dora.c.markRead(id);
    await eventually(() => ann.c.conversation(id)!.tick(3), "read");
  });

  test("a member without keys gets what was sent to them, and a later member gets nothing", async () => {
    strictTest();
    const ann = new Device(parley, "ann-keyless");
    await ann.online({ encryption: encryption({ store: ann.keys, wasm, resendToUnverified: true }) });
    await (await parley.online("cem-keyless")).close();
    const { id } = await ann.c.createGroup("g", ["cem-keyless", (await device("bob-keyless")).user], { encrypted: true });
    await ann.c.govern(id, { openHistory: true });
    await ann.say(id, "marker-early");
    // Eve's device does not see when she was added, so it asks for everything.
    const eve = new Device(parley, "eve-keyless");
    eve.incoming = (m) => {
      for (const { message } of m.page?.items ?? []) if (message) message.event = undefined;
      return [m];
    };
    await eve.online();
    await ann.c.addMembers(id, [eve.user]);
    await ann.say(id, "late");
    const cem = await device("cem-keyless");
    await reads(cem, id, ["marker-early", "late"]);
    await reads(eve, id, ["<history>", "late"]);
    assert.doesNotMatch(await eve.stored(), /marker/);
  });

  test("a linked device resends what another own device has sent", async () => {
    const [ann, old, id] = await pair("laptop");
    await old.c.logOut();
    await ann.say(id, "before the link");
    const laptop = await device(ann.user);
    await ann.c.encryption.link(await laptop.c.encryption.linkCode());
    await laptop.c.encryption.awaitLink();
    await ann.say(id, "after the link");
    await reads(laptop, id, ["first", "before the link", "after the link"]);
    await ann.c.close();
    const dora = await device(old.user);
    await eventually(() => asked(laptop, id), [[dora.user, [3, 4]]]);
    await laptop.c.encryption.approveResend(id, dora.user);
    await reads(dora, id, ["<history>", "before the link", "after the link"]);
  });

  test("a device that reads its user's message late does not trust an account key that came in between", async () => {
    strictTest();
    const [ann, dora, id] = await pair("late");
    const laptop = await link(ann, await device(ann.user));
    const { id: group } = await ann.c.createGroup("g", [dora.user], { encrypted: true });
    await ann.say(group, "hello");
    await agree(id, ann, dora, laptop);
    await agree(group, ann, dora, laptop);
    await dora.c.close();
    laptop.incoming = (m) => (m.replyTo ? [m] : []);
    await ann.say(id, "marker-secret");
    await ann.c.close();
    const thief = await device(dora.user);
    await thief.c.encryption.resetIdentity();
    await laptop.c.encryption.safetyNumber(group, dora.user); // which pins the thief's key
    await laptop.c.close();
    laptop.incoming = (m) => [m];
    await laptop.online();
    await eventually(() => asked(laptop, id), [[dora.user, [3]]]);
    assert.doesNotMatch(await thief.stored(), /marker/);

    const tablet = await link(laptop, await device(ann.user));
    await laptop.c.close();
    await agree(id, tablet, thief);
    await eventually(() => asked(tablet, id), [[dora.user, [3]]]);
    assert.doesNotMatch(await thief.stored(), /marker/);
  });

  test("a member who left without a message does not hold its tick back, until they return", async () => {
    const [ann, bob, old] = [await device("ann-return"), await device("bob-return"), await device("cem-return")];
    await old.c.logOut();
    const { id } = await ann.c.createGroup("g", [bob.user, old.user], { encrypted: true });
    await ann.say(id, "one");
    const seq = ann.c.conversation(id)!.last;
    const tick = () => ann.c.conversation(id)!.tick(seq);
    await reads(bob, id, ["one"]);
    await bob.c.markRead(id);
    const cem = await device(old.user);
    await reads(cem, id, ["<waiting>"]);
    await ann.c.members(id); // with their marks
    await cem.c.leave(id);
    await eventually(tick, "read");
    await ann.c.addMembers(id, [cem.user]);
    await eventually(async () => [tick(), await ann.c.encryption.lacking(id, seq)], ["sent", [cem.user]]);
    await eventually(() => asked(ann, id), [[cem.user, [seq]]]);
    await ann.c.encryption.approveResend(id, cem.user);
    await reads(cem, id, ["one"]);
    await cem.c.markRead(id);
    await eventually(tick, "read");
  });

  test("returning says nothing about a message that only a member's lost phone had", async () => {
    const [ann, bob, cem] = [await device("ann-unread"), await device("bob-unread"), await device("cem-unread")];
    const { id } = await ann.c.createGroup("g", [bob.user, cem.user], { encrypted: true });
    await ann.say(id, "one");
    const seq = ann.c.conversation(id)!.last;
    const tick = () => ann.c.conversation(id)!.tick(seq);
    await ann.c.members(id); // with their marks
    await eventually(tick, "delivered");
    await bob.c.markRead(id);
    await cem.c.close();
    await ann.c.removeMembers(id, [cem.user]);
    await eventually(tick, "read");
    await ann.c.addMembers(id, [cem.user]);
    await eventually(async () => [tick(), await ann.c.encryption.lacking(id, seq)], ["sent", [cem.user]]);
    await cem.online();
    await reads(cem, id, ["one"]);
    await cem.c.markRead(id);
    await eventually(tick, "read");
  });

  test("a request that the author reads while its user is no member is answered when they return", async () => {
    const [ann, bob, old] = [await device("ann-away"), await device("bob-away"), await device("cem-away")];
    await old.c.logOut();
    const { id } = await ann.c.createGroup("g", [bob.user, old.user], { encrypted: true });
    await ann.say(id, "one");
    const seq = ann.c.conversation(id)!.last;
    // A member who sent a note after the departure would first remove the device from the group, and its request with it.
    await Promise.all([ann.c.close(), bob.c.close()]);
    const cem = new Device(parley, old.user);
    let stored = false;
    cem.incoming = (m) => {
      stored ||= !!m.done && cem.requests.some((q) => q.sendNote && q.id === m.replyTo);
      return [m];
    };
    await cem.online();
    await until("the request", () => stored);
    await cem.c.leave(id);
    ann.requests.length = 0;
    await ann.online();
    const unanswered = /"want":\[\[\d+,\d+\]\],"rest":\[\]/;
    await eventually(async () => unanswered.test(await ann.stored()) || ann.requests.some((q) => q.commit), true);
    await ann.c.addMembers(id, [cem.user]);
    await eventually(() => asked(ann, id), [[cem.user, [seq]]]);
  });

  test("a device that deleted the conversation while its user was no member asks again when they return", async () => {
    const [ann, bob, old] = [await device("ann-back"), await device("bob-back"), await device("cem-back")];
    await old.c.logOut();
    const { id } = await ann.c.createGroup("g", [bob.user, old.user], { encrypted: true });
    await ann.say(id, "one");
    const cem = await device(old.user);
    await reads(cem, id, ["<waiting>"]);
    await cem.c.leave(id);
    await cem.c.close();
    cem.store = new MemoryStore();
    await cem.online();
    await eventually(async () => (await cem.stored()).includes('"gone":true'), true);
    await ann.c.addMembers(id, [cem.user]);
    await eventually(async () => {
      await ann.c.encryption.approveResend(id, cem.user);
      return (await messages(cem.c, id)).map((m) => m.text);
    }, ["one"]);
  });

  test("a device that reads its user's messages late knows whom each was for, also if they had no device", async () => {
    const [ann, laptop, bob] = [await device("ann-copy"), await device("ann-copy"), await device("bob-copy")];
    const [cem, eve] = ["cem-copy", "eve-copy"];
    for (const user of [cem, eve]) await (await device(user)).c.logOut();
    const { id } = await ann.c.createGroup("g", [bob.user, cem], { encrypted: true });
    await ann.say(id, "first");
    await agree(id, ann, laptop, bob);
    await laptop.c.close();
    await bob.c.logOut();
    await ann.say(id, "one");
    await ann.c.removeMembers(id, [cem]);
    await ann.say(id, "two");
    await ann.c.addMembers(id, [cem, eve]);
    await ann.say(id, "three");
    await laptop.online();
    await reads(laptop, id, ["first", "one", "two", "three"]);
    const late = (await messages(laptop.c, id)).slice(1);
    const lacking = () => Promise.all(late.map(async ({ seq }) => (await laptop.c.encryption.lacking(id, seq)).toSorted()));
    await eventually(lacking, [[bob.user, cem], [bob.user], [bob.user, cem, eve]]);
    for (const { c } of [ann, laptop]) {
      const excluded = () => Promise.all(late.map(async ({ seq }) => (await c.encryption.excluded(id, seq)).toSorted()));
      await eventually(excluded, [[eve], [cem, eve], []]);
    }
  });

  test("a watermark never precedes the note that confirms its messages", async () => {
    const [ann, dora, id] = await pair("order");
    const sent = dora.requests.length;
    await ann.say(id, "second");
    await reads(dora, id, ["first", "second"]);
    await dora.c.markRead(id);
    await marked(dora, 3);
    const order = dora.requests
      .slice(sent)
      .flatMap((q) => (q.sendNote ? "note" : q.acknowledge?.marks.some((m) => m.read === 3 || m.delivered === 3) ? "mark" : []));
    assert.equal(order[0], "note");
  });
});

test("a flood of requests gets three answers, and a damaged answer is ignored", async (t) => {
  const [ann, old, id] = await pair("flood");
  const code = await old.c.encryption.enableBackup();
  await old.c.logOut();
  await ann.say(id, "missed");
  await ann.c.close();
  // Every answer is lost, and every note of Dora's asks again.
  const encrypt = Object.getOwnPropertyDescriptor(Mls.prototype, "encrypt")!.value as Mls["encrypt"];
  let answers = 0;
  t.mock.method(Mls.prototype, "encrypt", function (this: Mls, conversation: string, plaintext: Uint8Array) {
    const { note } = unmarshal("Content", plaintext);
    answers += Number(!!note?.resend?.parts);
    const resend = note?.resend && { ...note.resend, data: new Uint8Array(9) };
    return encrypt.call(this, conversation, resend ? marshal("Content", { type: wire.CONTENT_NOTE, note: { resend } }) : plaintext);
  });
  const dora = await device(old.user);
  await dora.c.encryption.restore(code);
  const { now } = Date;
  let skipped = 0;
  t.mock.method(Date, "now", () => now() + skipped);
  await ann.online();
  await agree(id, ann, dora);
  await until("an answer", () => answers > 0);
  const later = ["a", "b", "c", "d", "e"];
  for (const [i, text] of later.entries()) {
    const expected = Math.min(answers + 1, 3);
    skipped += 11_000;
    await ann.say(id, text);
    await eventually(() => ann.c.encryption.lacking(id, 4 + i), []);
    await until("an answer", () => answers >= expected);
  }
  await reads(dora, id, ["first", "<waiting>", ...later]);
  assert.equal(answers, 3);
});

test("a note confirms no message that is sent after it", async (t) => {
  strictTest();
  const encrypt = Object.getOwnPropertyDescriptor(Mls.prototype, "encrypt")!.value as Mls["encrypt"];
  const boast = marshal("Content", { type: wire.CONTENT_NOTE, note: { have: [{ from: 1, to: 1000 }] } });
  t.mock.method(Mls.prototype, "encrypt", function (this: Mls, conversation: string, plaintext: Uint8Array) {
    return encrypt.call(this, conversation, unmarshal("Content", plaintext).note ? boast : plaintext);
  });
  const [ann, dora, id] = await pair("boast");
  await dora.c.close();
  await ann.say(id, "later");
  await eventually(() => ann.c.encryption.lacking(id, 3), [dora.user]);
});
