// What a user's next device gets after one was lost, and what its authors see, against the real server.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { MemoryStore } from "../src/index.js";
import type { ServerMessage } from "../src/wire/schema.js";
import { agree, Device, messages } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const reads = (d: Device, id: string, want: string[]): Promise<void> =>
  eventually(async () => (await messages(d.c, id)).map((m) => (m.waiting ? "<waiting>" : m.unreadable ? "<history>" : m.text)), want);
const unread = (d: Device, id: string) => d.c.conversation(id)!.unread;
const tick = (d: Device, id: string, seq: number) => d.c.conversation(id)!.tick(seq);
const asking = async (d: Device, id: string) => (await d.c.encryption.resendRequests(id)).map((q) => q.device).toSorted();
const readMark = (author: Device, id: string, seq: number) => until("the read mark", () => author.c.conversation(id)!.peer!.read === seq);

async function link(old: Device, added: Device): Promise<void> {
  await old.c.encryption.link(await added.c.encryption.linkCode());
  await added.c.encryption.awaitLink();
}

/** Sends a message, and waits until the peer has confirmed it. */
async function deliver(author: Device, id: string, text: string): Promise<void> {
  await author.say(id, text);
  await eventually(() => tick(author, id, author.c.conversation(id)!.last), "delivered");
}

async function pair(name: string): Promise<[Device, Device, string]> {
  const [ann, bob] = [await device("ann-" + name), await device("bob-" + name)];
  const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
  await deliver(ann, id, "first");
  await bob.c.markRead(id);
  await eventually(() => tick(ann, id, 2), "read");
  return [ann, bob, id];
}

/** Bob's phone has decrypted message 3 after its last backup, and is lost before he has seen it. */
async function lose(name: string): Promise<{ ann: Device; lost: Device; id: string; code: string }> {
  const [ann, lost, id] = await pair(name);
  const code = await lost.c.encryption.enableBackup();
  await deliver(ann, id, "marker-unseen");
  await lost.c.close();
  return { ann, lost, id, code };
}

describe("a lost phone", { concurrency: 4 }, () => {
  test("what it had decrypted is declined to an unlinked device, and resent once that has restored the backup", async () => {
    const { ann, lost, id, code } = await lose("restore");
    const bob = await device(lost.user);
    await reads(bob, id, ["<history>", "<history>"]);
    assert.doesNotMatch(await bob.stored(), /marker/);
    await bob.c.markRead(id);
    await readMark(ann, id, 3);
    await eventually(() => [tick(ann, id, 2), tick(ann, id, 3), unread(bob, id)], ["read", "sent", 0]);

    await bob.c.encryption.restore(code);
    await reads(bob, id, ["first", "marker-unseen"]);
    assert.deepEqual([unread(bob, id), tick(ann, id, 3), await asking(ann, id)], [1, "sent", []]);
    assert.equal(bob.c.conversation(id)!.firstUnseen, 3);
    await bob.c.markRead(id);
    assert.equal(unread(bob, id), 0);
    await eventually(() => tick(ann, id, 3), "read");
  });

  test("the edits since its backup are resent, and leave the messages read", async () => {
    const [ann, lost, id] = await pair("edits");
    await ann.c.edit(id, 2, "pay 10");
    await reads(lost, id, ["pay 10"]);
    const code = await lost.c.encryption.enableBackup();
    await lost.c.close();
    await ann.c.edit(id, 2, "pay 20");
    await ann.c.close();

    const bob = await device(lost.user);
    await bob.c.encryption.restore(code);
    await reads(bob, id, ["pay 10"]);
    await ann.online();
    await reads(bob, id, ["pay 20"]);
    await eventually(() => [unread(bob, id), tick(ann, id, 2)], [0, "read"]);
  });

  test("an author who was offline never shows its message as read, and resends after the account key was handed over", async () => {
    const { ann, lost, id, code } = await lose("handover");
    await ann.c.close();
    const bob = await device(lost.user);
    await bob.c.encryption.restore(code);
    await bob.c.encryption.revokeDevice(lost.c.device);
    await reads(bob, id, ["first", "<waiting>"]);
    await bob.c.markRead(id);
    await until("the read mark", () => bob.requests.some((q) => q.acknowledge?.marks.some((m) => m.read === 3)));
    const ticks = new Set<unknown>();
    await ann.open();
    ann.c.on("conversation", () => ticks.add(tick(ann, id, 3)));
    await reads(bob, id, ["first", "marker-unseen"]);
    await eventually(() => tick(ann, id, 3), "sent");
    assert.ok(!ticks.has("read"));
  });

  test("an account key that someone with the token makes gets nothing that was confirmed", async () => {
    const { ann, lost, id } = await lose("thief");
    await ann.c.close();
    const thief = await device(lost.user);
    await thief.c.encryption.resetIdentity();
    await reads(thief, id, ["<waiting>", "<waiting>"]);
    await ann.online();
    await reads(thief, id, ["<history>", "<history>"]);
    assert.doesNotMatch(await thief.stored(), /marker/);
  });

  test("a message that was read on it is not unread again", async () => {
    const [ann, lost, id] = await pair("read");
    const code = await lost.c.encryption.enableBackup();
    await deliver(ann, id, "second");
    await lost.c.markRead(id);
    await eventually(() => tick(ann, id, 3), "read");
    await Promise.all([lost.c.close(), ann.c.close()]);
    const bob = await device(lost.user);
    await bob.c.encryption.restore(code);
    await ann.online();
    await reads(bob, id, ["first", "second"]);
    assert.deepEqual([unread(bob, id), tick(ann, id, 3)], [0, "read"]);
  });

  test("a store of 0.3.0 asks once more for what was declined", async () => {
    const { ann, lost, id, code } = await lose("upgrade");
    const bob = await device(lost.user);
    await reads(bob, id, ["<history>", "<history>"]);
    await ann.c.close();
    await bob.c.encryption.restore(code);
    await reads(bob, id, ["first", "<waiting>"]);
    await bob.c.close();
    // What 0.3.0 would have stored: the message is declined, and the room has none of the new fields.
    for (const [key, value] of await bob.keys.read("", "\x7f", 1e6)) {
      if (!key.startsWith("room/") && !key.includes("/message/")) continue;
      const record = JSON.parse(Buffer.from(value).toString()) as Record<string, unknown>;
      for (const field of ["askedAs", "unseen", "elsewhere", "requesters", "repinned", "requestKeys"]) delete record[field];
      Object.assign(record, record.waiting && { waiting: false }, record.want && { want: [] });
      await bob.keys.write(new Map([[key, Buffer.from(JSON.stringify(record))]]));
    }
    await bob.online();
    await ann.online();
    await reads(bob, id, ["first", "marker-unseen"]);
  });

  test("a late message is unread across restarts, until it is marked read or deleted", async () => {
    const [ann, old, id] = await pair("late");
    await old.c.logOut();
    await ann.say(id, "one", "two", "three");
    const bob = await device(old.user);
    await reads(bob, id, ["<history>", "<waiting>", "<waiting>", "<waiting>"]);
    await bob.c.markRead(id);
    await readMark(ann, id, 5);
    await eventually(() => asking(ann, id), [bob.c.device]);
    await ann.c.encryption.approveResend(id, bob.user);
    await reads(bob, id, ["<history>", "one", "two", "three"]);
    await bob.c.close();
    await bob.open();
    assert.equal(unread(bob, id), 3);
    await bob.c.markRead(id, 3);
    await eventually(() => [3, 4, 5].map((seq) => tick(ann, id, seq)), ["read", "sent", "sent"]);
    await bob.c.close();
    bob.store = new MemoryStore();
    await bob.online();
    await eventually(() => unread(bob, id), 2);
    await ann.c.deleteForEveryone(id, [4]);
    await eventually(() => unread(bob, id), 1);
  });

  test("a message that arrives above the read mark is unread once, and shows as delivered", async () => {
    const [ann, old, id] = await pair("early");
    await old.c.logOut();
    await ann.say(id, "one");
    const bob = await device(old.user);
    await eventually(() => asking(ann, id), [bob.c.device]);
    await ann.c.encryption.approveResend(id, bob.user);
    await reads(bob, id, ["<history>", "one"]);
    await eventually(() => [unread(bob, id), tick(ann, id, 3)], [1, "delivered"]);
  });

  test("an account key that is replaced while a status note is in flight gets a note of its own", async () => {
    const [, bob] = await pair("flight");
    const start = bob.requests.length;
    const notes = () => bob.requests.slice(start).filter((q) => q.sendNote);
    const held: ServerMessage[] = [];
    bob.incoming = (m) => (m.replyTo === notes()[0]?.id && held.push(m) ? [] : [m]);
    await bob.c.encryption.resetIdentity();
    await until("the reply to the first note", () => held.length > 0);
    await bob.c.encryption.resetIdentity();
    bob.incoming = (m) => [...held.splice(0), m];
    await bob.c.badge();
    await until("a second note", () => notes().length > 1);
  });

  test("a resend whose placeholder is marked read before the text replaces it is unread", async () => {
    const [ann, old, id] = await pair("cut");
    await old.c.logOut();
    await ann.say(id, "marker-cut");
    const bob = await device(old.user);
    await reads(bob, id, ["<history>", "<waiting>"]);
    await eventually(() => asking(ann, id), [bob.c.device]);
    let cut = false;
    bob.loses = (m) => (cut ||= !!m.page);
    await ann.c.encryption.approveResend(id, bob.user);
    await eventually(async () => cut && /marker-cut/.test(await bob.stored()), true);
    await bob.c.markRead(id);
    const counts: number[] = [];
    bob.c.on("amended", () => counts.push(unread(bob, id)));
    bob.loses = () => false;
    await reads(bob, id, ["<history>", "marker-cut"]);
    await readMark(ann, id, 3);
    assert.deepEqual([counts, unread(bob, id), tick(ann, id, 3)], [[1], 1, "sent"]);
    await bob.c.markRead(id);
    await eventually(() => tick(ann, id, 3), "read");
  });

  test("a message that another device of the user has shown is not unseen, but a lost one shows nothing", async () => {
    const [ann, phone, id] = await pair("two");
    await deliver(ann, id, "second");
    await phone.c.close();
    const laptop = await device(phone.user);
    await reads(laptop, id, ["<history>", "<history>"]);
    await laptop.c.markRead(id);
    await eventually(() => tick(ann, id, 3), "sent");
    await phone.online();
    await laptop.c.close();
    await deliver(ann, id, "third");
    assert.deepEqual(await ann.c.encryption.lacking(id, 3), [phone.user]);
    await phone.c.markRead(id);
    await eventually(() => tick(ann, id, 3), "read");
    await readMark(ann, id, 4);
    await laptop.online();
    await link(phone, laptop);
    await reads(laptop, id, ["first", "second", "third"]);
    assert.equal(unread(laptop, id), 0);
  });

  test("a device that has marked a placeholder read has not shown the text that a link brings later", async () => {
    const [ann, phone, id] = await pair("later");
    await deliver(ann, id, "second");
    const tablet = await device(phone.user);
    await reads(tablet, id, ["<history>", "<history>"]);
    await tablet.c.markRead(id);
    await readMark(ann, id, 3);
    await tablet.c.close();
    const laptop = await device(phone.user);
    await reads(laptop, id, ["<history>", "<history>"]);
    await laptop.c.markRead(id);
    await link(phone, laptop);
    await reads(laptop, id, ["first", "second"]);
    await phone.c.close();
    await deliver(ann, id, "third");
    assert.deepEqual(await ann.c.encryption.lacking(id, 3), [phone.user]);
    await laptop.c.markRead(id);
    await eventually(() => tick(ann, id, 3), "read");
  });

  test("a linked device gets the user's own messages from another, and can then resend them", async () => {
    const [ann, old, id] = await pair("own");
    const code = await ann.c.encryption.enableBackup();
    await old.c.logOut();
    await ann.say(id, "marker-own");
    const [laptop, thief] = [await device(ann.user), await device(ann.user)];
    await reads(laptop, id, ["<history>", "<history>"]);
    await laptop.c.encryption.restore(code);
    await reads(laptop, id, ["first", "marker-own"]);
    assert.deepEqual([unread(laptop, id), await asking(ann, id)], [0, []]);
    await ann.c.close();
    const bob = await device(old.user);
    await eventually(() => asking(laptop, id), [bob.c.device]);
    await laptop.c.encryption.approveResend(id, bob.user);
    await reads(bob, id, ["<history>", "marker-own"]);
    await agree(id, laptop, bob, thief);
    await reads(thief, id, ["<history>", "<history>"]);
    assert.doesNotMatch(await thief.stored(), /marker/);
  });

  test("a backup adds its reactions and earlier edits to a message that was resent before", async () => {
    const [ann, old, id] = await pair("merge");
    await ann.c.edit(id, 2, "draft");
    await ann.c.edit(id, 2, "final");
    await old.c.react(id, 2, "👍"); // no device is left to resend it
    const shown = async (d: Device) => (await messages(d.c, id)).map((m) => [m.text, m.reactions.length]);
    await readable(() => shown(old), [["final", 1]]);
    const code = await old.c.encryption.enableBackup();
    await old.c.close();
    // A restore that ends after the account key leaves the device listed, so the author resends.
    const bob = await device(old.user);
    await agree(id, ann, bob);
    const stop = new AbortController();
    bob.outgoing = (q) => q.setDeviceList && stop.abort();
    await assert.rejects(bob.c.encryption.restore(code, { signal: stop.signal }));
    await readable(() => shown(bob), [["final", 0]]);
    await bob.c.encryption.restore(code);
    await readable(() => shown(bob), [["final", 1]]);
    assert.deepEqual(
      (await bob.c.edits(id, 2)).map((e) => e.text),
      ["first", "draft", "final"],
    );
  });

  test("an approval names one device, and nobody with an unlinked device is verified", async () => {
    const [ann, lost, id] = await pair("approve");
    await lost.c.close();
    await ann.say(id, "marker-secret");
    const [bob, thief] = [await device(lost.user), await device(lost.user)];
    await eventually(() => asking(ann, id), [bob.c.device, thief.c.device].toSorted());
    const { number } = (await ann.c.encryption.safetyNumber(id, bob.user))!;
    await assert.rejects(ann.c.encryption.verify(id, bob.user, number), {
      code: "not_allowed",
      message: new RegExp(thief.c.device),
    });
    await assert.rejects(ann.c.encryption.approveResend(id, bob.user), {
      code: "bad_request",
      message: new RegExp(thief.c.device),
    });
    await ann.c.encryption.approveResend(id, bob.user, bob.c.device);
    await reads(bob, id, ["<history>", "marker-secret"]);
    await reads(thief, id, ["<history>", "<history>"]);
    assert.doesNotMatch(await thief.stored(), /marker/);
  });
});
