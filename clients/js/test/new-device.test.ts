// A restored or linked device has what its user had, against the real server.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { link, restart, signIn } from "./accounts.js";
import { agree, Device, messages, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

let users = 0;
const device = (user = `user${++users}`): Promise<Device> => signIn(new Device(parley, user));

async function group(owner: Device, ...others: Device[]): Promise<string> {
  const { id } = await owner.c.createGroup(
    "g",
    others.map((d) => d.user),
    { encrypted: true },
  );
  await agree(id, owner, ...others);
  return id;
}

async function sent(d: Device, id: string, draft: Promise<unknown>): Promise<number> {
  await draft;
  await eventually(() => d.c.drafts(id), []);
  return (await messages(d.c, id)).findLast((m) => m.own)!.seq;
}

async function restored(user: string, code: string): Promise<Device> {
  const d = await device(user);
  await d.c.encryption.restore(code);
  return d;
}

describe("a recovery code awaits confirmation", { concurrency: 2 }, () => {
  const renewals: Record<string, (d: Device) => Promise<string | undefined>> = {
    revokeDevice: async (d) => d.c.encryption.revokeDevice((await link(d, await device(d.user))).c.device),
    enableBackup: (d) => d.c.encryption.enableBackup(),
  };
  for (const [name, renew] of Object.entries(renewals)) {
    test(name, async () => {
      const phone = await device();
      const id = await group(phone);
      await phone.say(id, "one");
      const old = await phone.c.encryption.enableBackup();
      await phone.c.encryption.requireCodeConfirmation();
      const neverShown = (await renew(phone))!;
      const { encryption } = (await restart(phone)).c;
      assert.equal((await encryption.account()).unconfirmedCode, true);
      await assert.rejects(phone.c.logOut(), { reason: "backup_missing" });
      const other = await restored(phone.user, old);

      await encryption.requireCodeConfirmation();
      const code = await encryption.enableBackup();
      await assert.rejects(encryption.confirmRecoveryCode(neverShown), { reason: "no_backup" });
      await encryption.confirmRecoveryCode(code);
      assert.equal((await encryption.account()).unconfirmedCode, undefined);
      for (const ended of [old, neverShown]) await assert.rejects(other.c.encryption.restore(ended), { reason: "no_backup" });
      await other.c.close();
      const unchecked = await encryption.enableBackup(); // which needs no confirmation
      await phone.c.logOut();
      const next = await restored(phone.user, unchecked);
      await readable(() => shown(next.c, id), ["one"]);
    });
  }
});

describe("votes and reactions are resent", { concurrency: 3 }, () => {
  for (const by of ["the sender", "a device that was linked before", "a device that was linked later", "the user's other device"]) {
    test("by " + by, async () => {
      const [ann, lost, third] = [await device(), await device(), await device()];
      const id = await group(ann, lost, third);
      const voter = by === "the user's other device" ? await link(lost, await device(lost.user)) : third;
      await voter.say(id, "hello");
      const saved = await sent(ann, id, ann.c.sendPoll(id, "saved", ["a", "b"]));
      const code = await lost.c.encryption.enableBackup();
      await (by === "the sender" ? lost.c.logOut() : lost.c.close());
      if (by.endsWith("before")) await agree(id, voter, await link(voter, await device(voter.user)));
      for (const seq of [saved, await sent(ann, id, ann.c.sendPoll(id, "resent", ["a", "b"]))]) {
        for (const [option, emoji] of ["👎", "👍"].entries()) {
          await voter.c.vote(id, seq, [option]);
          await voter.c.react(id, seq, emoji);
        }
        await ann.c.vote(id, seq, [0]);
      }
      if (by.endsWith("later")) await link(voter, await device(voter.user));
      if (by.includes("linked")) await voter.c.close();
      const phone = await restored(lost.user, code);
      const polls = async () =>
        (await messages(phone.c, id))
          .filter((m) => m.poll)
          .map(({ poll, reactions }) => [poll!.options.map((o) => o.count), reactions.map((r) => [r.emoji, ...r.users])]);
      const want = [[1, 1], [["👍", voter.user]]];
      await eventually(polls, [want, want]);
    });
  }
});

test("a linked device resends the votes and reactions that it got before its history", async () => {
  const [ann, lost, voter] = [await device(), await device(), await device()];
  const id = await group(ann, lost, voter);
  const code = await lost.c.encryption.enableBackup();
  await lost.c.close();
  const seq = await sent(ann, id, ann.c.sendPoll(id, "where", ["a", "b"]));
  await eventually(async () => (await messages(voter.c, id)).some((m) => m.poll), true);
  await voter.c.vote(id, seq, [1]);
  await voter.c.react(id, seq, "👍");
  await ann.c.vote(id, seq, [0]);
  const poll = async (d: Device) => {
    const { poll, reactions } = (await messages(d.c, id)).at(-1)!;
    return [poll?.options.map((o) => o.count), reactions.map((r) => r.emoji)];
  };

  const laptop = await device(voter.user);
  await voter.c.encryption.link(await laptop.c.encryption.linkCode());
  const stop = new AbortController();
  const interrupted = laptop.c.encryption.awaitLink({
    signal: stop.signal,
    onProgress({ done, total }) {
      if (done === total) stop.abort(); // after the check, so it stops with the account key but no messages
    },
  });
  await assert.rejects(interrupted, { name: "AbortError" });
  await eventually(() => poll(laptop), [[1, 1], ["👍"]]);
  await voter.c.close();
  const phone = await restored(lost.user, code);
  await eventually(() => poll(phone), [[1, 0], []]);
  await laptop.c.encryption.awaitLink();
  await eventually(() => poll(phone), [[1, 1], ["👍"]]);
});

test("a message before a hidden one is not read while a member waits for it", async () => {
  const [ann, gone] = [await device(), await device()];
  const code = await gone.c.encryption.enableBackup();
  await gone.c.logOut();
  const laptop = await link(ann, await device(ann.user));
  const { id } = await ann.c.createGroup("g", [gone.user], { encrypted: true });
  await agree(id, ann, laptop);
  await laptop.c.close();
  const one = await sent(ann, id, ann.c.send(id, "one"));
  const two = await sent(ann, id, ann.c.send(id, "two"));
  await ann.c.markRead(id);
  await ann.c.deleteForMe(id, [two]);
  await ann.c.close();
  const dora = await restored(gone.user, code);
  await readable(() => shown(dora.c, id), ["<history>", "<history>"]);
  await dora.c.markRead(id);
  await signIn(laptop);
  await readable(() => shown(laptop.c, id), ["one"]);
  const others = [laptop, await link(laptop, await device(ann.user))];
  for (const d of others) {
    await eventually(() => d.c.encryption.lacking(id, one), [dora.user]);
    assert.equal(d.c.conversation(id)!.tick(one), "sent");
    assert.deepEqual(await d.c.encryption.excluded(id, one), []);
  }

  await signIn(ann);
  await readable(() => shown(dora.c, id), ["one", "<history>"]);
  await dora.c.markRead(id);
  for (const d of others) await eventually(() => d.c.conversation(id)!.tick(one), "read");
});

describe("a resent reply is unread in its thread", { concurrency: 3 }, () => {
  for (const end of ["the thread's mark", "the conversation's mark", "its deletion"]) {
    test("until " + end, async () => {
      const [ann, lost] = [await device(), await device()];
      const id = await group(ann, lost);
      const root = await sent(lost, id, lost.c.send(id, "root"));
      await lost.c.markRead(id);
      const code = await lost.c.encryption.enableBackup();
      await lost.c.close();
      const reply = await sent(ann, id, ann.c.send(id, "reply", { thread: root, threadOnly: true }));
      await ann.c.close();
      const phone = await restored(lost.user, code);
      const unread = () => [phone.c.conversation(id)!.unread, phone.c.conversation(id)!.unreadThreads];
      const mark = () => (end === "the thread's mark" ? phone.c.markThreadRead(id, root, reply) : phone.c.markRead(id));
      await readable(() => shown(phone.c, id), ["root", "<history>"]);
      await mark();
      await eventually(unread, [0, undefined]);

      await signIn(ann);
      const waits = [0, [{ root, first: reply, last: reply, count: 1 }]];
      await eventually(unread, waits);
      await phone.c.markRead(id, reply, { timelineOnly: true });
      await restart(phone);
      assert.deepEqual(unread(), waits);
      await (end === "its deletion" ? ann.c.deleteForEveryone(id, [reply]) : mark());
      await eventually(unread, [0, undefined]);
      await eventually(() => ann.c.encryption.lacking(id, reply), []);
    });
  }
});

test("a device that can read nothing repeats its request for the author's new device", async () => {
  const [ann, lost] = [await device(), await device()];
  const { id } = await ann.c.createDirect(lost.user, { encrypted: true });
  await ann.say(id, "one");
  const code = await ann.c.encryption.enableBackup();
  await lost.c.close();
  await ann.say(id, "two");
  await ann.c.logOut();
  const phone = await device(lost.user);
  await eventually(async () => (await messages(phone.c, id)).map((m) => m.waiting), [true, true]);
  await eventually(() => phone.requests.some((q) => q.sendNote), true);
  const laptop = await restored(ann.user, code);
  await eventually(async () => (await laptop.c.encryption.resendRequests(id)).map(({ user }) => user), [lost.user]);
});

test("one member's new account key does not keep a linked device from resending to another", async () => {
  const [ann, bob, dora] = [await device(), await device(), await device()];
  const laptop = await link(ann, await device(ann.user));
  const id = await group(ann, bob, dora);
  await agree(id, ann, laptop);
  await laptop.c.encryption.safetyNumber(id, bob.user); // which pins that key
  const code = await bob.c.encryption.enableBackup();
  await bob.c.close();
  await ann.say(id, "one");
  await readable(() => shown(laptop.c, id), ["one"]);
  await ann.c.close();
  await dora.c.encryption.resetIdentity();
  await laptop.c.encryption.safetyNumber(id, dora.user);

  await link(laptop, await device(ann.user));
  await laptop.c.close();
  const phone = await restored(bob.user, code);
  await readable(() => shown(phone.c, id), ["one"]);
});
