// A new backup has all the history of the one that it replaces, against the real server.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import { MemoryStore } from "../src/memory-store.js";
import { restart, signIn } from "./accounts.js";
import { agree, Device, messages, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => signIn(new Device(parley, user));
const stores = async (d: Device, text: string): Promise<boolean> => (await d.stored()).includes(text);

async function restored(user: string, code: string): Promise<Device> {
  const d = await device(user);
  await d.c.encryption.restore(code);
  return d;
}

describe("a renewed backup", { concurrency: 2 }, () => {
  test("has a group that the user has left, from which a restored device resends what is not deleted", async () => {
    const [ann, cem, dora] = [await device("ann"), await device("cem"), await device("dora")];
    const { id } = await cem.c.createGroup("g", [ann.user, dora.user], { encrypted: true });
    await agree(id, ann, cem, dora);
    const dorasCode = await dora.c.encryption.enableBackup();
    await dora.c.logOut();
    await ann.say(id, "marker-kept");
    await ann.c.leave(id);
    const code = await ann.c.encryption.enableBackup();
    await ann.c.logOut();

    const next = await restart(await restored(ann.user, code));
    const renewed = await next.c.encryption.enableBackup();
    await next.c.logOut();
    const last = await restored(ann.user, renewed);
    assert.ok(await stores(last, "marker-kept"));
    const asker = await restored(dora.user, dorasCode);
    await readable(() => shown(asker.c, id), ["marker-kept"]);

    await cem.c.deleteForEveryone(id, [(await messages(cem.c, id))[0]!.seq]);
    await restart(last);
    await eventually(() => stores(last, "marker-kept"), false);
  });

  for (const order of ["before", "after"]) {
    test(`has a group that was restored ${order} the user left it, although a full sync has omitted it`, async () => {
      const [phone, owner] = [await device("left-" + order), await device("owner-" + order)];
      const { id } = await owner.c.createGroup("g", [phone.user], { encrypted: true });
      await agree(id, phone, owner);
      await phone.say(id, "marker-left");
      const code = await phone.c.encryption.enableBackup();
      await phone.c.logOut();
      const next = await device(phone.user);
      if (order === "before") await next.c.encryption.restore(code);
      await next.c.leave(id);
      if (order === "after") await next.c.encryption.restore(code);
      await next.c.close();
      const token = parley.token(next.user);
      await next.online({ token: () => token, store: new MemoryStore() });
      const renewed = await next.c.encryption.enableBackup();
      await next.c.logOut();
      assert.ok(await stores(await restored(phone.user, renewed), "marker-left"));
    });
  }

  test("is not made by a device whose link has not brought the history", async () => {
    const [phone, next] = [await device("half-linked"), await device("half-linked")];
    const { id } = await phone.c.createGroup("Notes", [], { encrypted: true });
    await phone.say(id, "marker-one");
    const code = await phone.c.encryption.enableBackup();
    await phone.c.encryption.link(await next.c.encryption.linkCode());
    await phone.c.close();
    assert.equal(await next.c.encryption.revokeDevice(phone.c.device), undefined);
    await assert.rejects(next.c.encryption.enableBackup(), { reason: "unfinished_import" });
    await next.c.encryption.restore(code);
    const renewed = await next.c.encryption.enableBackup();
    await next.c.logOut();
    assert.ok(await stores(await restored(phone.user, renewed), "marker-one"));
  });

  test("has what was restored after its first attempt had failed", async () => {
    const phone = await device("resumed");
    const { id } = await phone.c.createGroup("Notes", [], { encrypted: true });
    await phone.say(id, "marker-one");
    const code = await phone.c.encryption.enableBackup();
    await phone.c.close();
    const next = await device(phone.user);
    await next.c.encryption.resetIdentity();
    const stop = new AbortController();
    await assert.rejects(next.c.encryption.enableBackup({ signal: stop.signal, onProgress: () => stop.abort() }), { name: "AbortError" });
    await next.c.encryption.restore(code);
    const renewed = await next.c.encryption.enableBackup();
    await next.c.logOut();
    assert.ok(await stores(await restored(phone.user, renewed), "marker-one"));
  });
});
