// No call destroys the last copy of the history, and a revoked device keeps no key, against the real server.
import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import type { Progress } from "../src/index.js";
import { Files, link, restart, signIn } from "./accounts.js";
import { Device, shown } from "./encrypted.js";
import { Parley } from "./parley.js";
import { eventually, readable } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => signIn(new Device(parley, user));

/** Returns the names of the account's flags that are set. */
async function flags(d: Device): Promise<string> {
  const { state, ...account } = await d.c.encryption.account();
  return [state, ...Object.entries(account).flatMap(([name, value]) => (value === true ? name : []))].join(" ");
}

/** Returns a user's first device, a conversation with one message, and the recovery code of its backup. */
async function backedUp(user: string): Promise<{ phone: Device; id: string; code: string }> {
  const phone = await device(user);
  const { id } = await phone.c.createGroup("Notes", [], { encrypted: true });
  await phone.say(id, "one");
  return { phone, id, code: await phone.c.encryption.enableBackup() };
}

async function restored(user: string, code: string): Promise<Device> {
  const d = await device(user);
  await d.c.encryption.restore(code);
  return d;
}

/** Checks that a code brings the message and the account key. No other device is online to resend anything. */
async function restores(user: string, id: string, code: string, state = "linked"): Promise<void> {
  const d = await restored(user, code);
  assert.equal((await d.c.encryption.account()).state, state);
  await readable(() => shown(d.c, id), ["one"]);
  await d.c.close();
}

/** Restores until the account key is imported, and no message is. */
async function cancelRestore(d: Device, code: string): Promise<void> {
  const stop = new AbortController();
  const onProgress = (p: Progress) => void (p.phase === "check" && p.done === p.total && stop.abort());
  await assert.rejects(d.c.encryption.restore(code, { signal: stop.signal, onProgress }), { name: "AbortError" });
}

describe("the last copy", { concurrency: 4 }, () => {
  test("revoking during an unfinished restore keeps the backup, and gives it the new account key", async () => {
    const { phone, id, code } = await backedUp("unfinished");
    await phone.c.close();
    const next = await device(phone.user);
    await cancelRestore(next, code);
    assert.equal(await next.c.encryption.revokeDevice(phone.c.device), undefined);
    await assert.rejects(next.c.encryption.enableBackup(), { code: "not_allowed", reason: "unfinished_import" });
    assert.equal(await flags(next), "linked canLink backup");
    const linked = await link(next, await device(phone.user));
    assert.equal(await flags(linked), "linked canLink");
    await Promise.all([next.c.close(), linked.c.close()]);
    await restores(phone.user, id, code);

    await (await signIn(next)).c.encryption.restore(code);
    assert.equal(await flags(next), "linked canLink backup renewBackup");
  });

  test("a backup that was not read stays beside a new one, which takes in its history", async () => {
    const { phone, id, code } = await backedUp("reset");
    await phone.c.close();
    const next = await device(phone.user);
    await cancelRestore(next, code);
    await next.c.encryption.resetIdentity();
    const second = await next.c.encryption.enableBackup();
    await next.c.encryption.restore(code);
    await next.c.logOut();
    await restores(phone.user, id, second);
  });

  test("revoking keeps a backup to which the lost device has added a message that this one lacks", async () => {
    const { phone, id, code } = await backedUp("added");
    await phone.say(id, "two");
    phone.outgoing = (q) => void (q.sendNote = undefined); // so it resends nothing
    const laptop = await restored(phone.user, code);
    await phone.c.encryption.backUp();
    await phone.c.close();
    await readable(() => shown(laptop.c, id), ["one", "<history>"]);

    assert.ok(await laptop.c.encryption.revokeDevice(phone.c.device));
    await laptop.c.encryption.backUp(); // which would follow the deletion
    await laptop.c.encryption.restore(code);
    await readable(() => shown(laptop.c, id), ["one", "two"]);
  });

  test("a lost device is revoked even if the account key cannot be replaced", async () => {
    const lost = await device("unreplaced");
    const phone = await link(lost, await device(lost.user));
    await lost.c.close();
    phone.outgoing = (q) => void (q.setDeviceList = undefined);
    await assert.rejects(phone.c.encryption.revokeDevice(lost.c.device));
    await eventually(async () => (await phone.c.devices()).length, 1);
  });

  test("a backup that has vanished is written again, at the start and at logout", async () => {
    const { phone, id, code } = await backedUp("vanished");
    const files = await Files.of(parley, phone.user);
    await files.delete("backup/");
    await restart(phone);
    await eventually(async () => (await files.list("backup/")).filter((name) => name.endsWith("/index")).length, 1);
    await files.delete("backup/");
    await phone.c.logOut();
    await restores(phone.user, id, code);
  });

  for (const lost of ["index", "part"]) {
    test(`a restored device replaces a directory that has lost its ${lost}`, async () => {
      const { phone, id, code } = await backedUp("lost-" + lost);
      await phone.c.logOut();
      const [next, files] = [await restored(phone.user, code), await Files.of(parley, phone.user)];
      const names = await files.list("backup/");
      await files.delete(names.find((name) => name.includes(phone.c.device) && name.endsWith("/index") === (lost === "index"))!);
      await next.c.logOut();
      await restores(phone.user, id, code);
    });
  }

  test("logging out is refused once after another device has disabled or replaced the backup", async () => {
    const { phone } = await backedUp("disabled");
    const [laptop, tablet] = [await link(phone, await device(phone.user)), await link(phone, await device(phone.user))];
    const files = await Files.of(parley, phone.user);
    await phone.c.encryption.enableBackup();
    await phone.c.encryption.backUp(); // which follows the deletion
    await files.delete("backup/stopped/"); // as if version 0.3 had replaced it
    await assert.rejects(tablet.c.logOut(), { code: "not_allowed", reason: "backup_missing" });
    await laptop.c.encryption.disableBackup();
    await assert.rejects(phone.c.encryption.backUp(), { reason: "no_backup" });
    await assert.rejects(phone.c.logOut(), { reason: "backup_missing" });
    assert.equal(await flags(phone), "linked canLink backupStopped");
    await phone.c.logOut();
    assert.deepEqual(
      (await files.list("backup/")).filter((name) => !name.startsWith("backup/stopped/")),
      [],
    );
  });

  test("logging out is refused while the server takes no backup", async () => {
    const { phone } = await backedUp("refused");
    const error = { code: 2004, name: "bad_request", message: "unknown request", expected: 0, retryAfterMs: 0 };
    phone.incoming = (m) => [m.userFiles ? { replyTo: m.replyTo, error } : m];
    await assert.rejects(phone.c.logOut(), { reason: "backup_missing" });
    await assert.rejects(phone.c.logOut(), { reason: "backup_missing" });
    await phone.c.logOut({ force: true });
  });

  test("a device that stops before it has returned a new code keeps the earlier backup, and then returns that code", async () => {
    const { phone, id, code: old } = await backedUp("killed");
    phone.incoming = (m) => {
      if (m.userFiles?.files.filter(({ name }) => name.endsWith("/index")).length !== 2) return [m];
      void phone.c.close();
      return [];
    };
    await assert.rejects(phone.c.encryption.enableBackup());
    phone.incoming = (m) => [m];
    await restart(phone);
    await phone.c.encryption.backUp();
    await restores(phone.user, id, old);
    const code = await phone.c.encryption.enableBackup();
    assert.doesNotMatch(await phone.stored(), /AGE-SECRET-KEY/);
    await phone.c.close();
    await restores(phone.user, id, code);
  });
});

describe("a new backup", () => {
  test("ends the earlier one only after its code is returned", async () => {
    const { phone } = await backedUp("later");
    const start = phone.requests.length;
    const deletes = () => phone.requests.slice(start).some((q) => q.deleteUserFiles);
    await phone.c.encryption.enableBackup();
    assert.equal(deletes(), false);
    await eventually(deletes, true);
  });

  test("is refused after a restore was killed as it linked the device", async () => {
    const { phone, code } = await backedUp("halfway");
    await phone.c.close();
    const next = await device(phone.user);
    const start = next.requests.length;
    next.incoming = (m) => {
      if (!next.requests.slice(start).findLast((q) => q.id === m.replyTo)?.setDeviceList) return [m];
      void next.c.close();
      return [];
    };
    await assert.rejects(next.c.encryption.restore(code));
    next.incoming = (m) => [m];
    await restart(next);
    await assert.rejects(next.c.encryption.enableBackup(), { reason: "unfinished_import" });
  });

  test("stops one that this device has not read, whose code goes on working", async () => {
    const phone = await device("ann-beside");
    const laptop = await link(phone, await device(phone.user));
    const old = await phone.c.encryption.enableBackup();
    await laptop.c.encryption.enableBackup();
    await laptop.c.encryption.backUp();
    await assert.rejects(phone.c.encryption.backUp(), { reason: "no_backup" });
    await (await device(phone.user)).c.encryption.restore(old);
  });
});

describe("revoked devices", { concurrency: 4 }, () => {
  for (const route of ["revokeDevice", "revoke"]) {
    test(`restoring after ${route} replaces the account key, and keeps the recovery code`, async () => {
      const { phone, id, code } = await backedUp("stolen-" + route.length);
      await phone.c.close();
      const [next, files] = [new Device(parley, phone.user), await Files.of(parley, phone.user)];
      await signIn(next);
      const stolen = await files.deviceList();
      await (route === "revoke" ? next.c.revoke(phone.c.device) : next.c.encryption.revokeDevice(phone.c.device));
      await next.c.encryption.restore(code);
      const { key, count } = await files.deviceList();
      assert.deepEqual([key === stolen.key, count, await flags(next)], [false, 1, "linked canLink backup renewBackup"]);
      await next.c.close();
      await restores(phone.user, id, code);

      assert.ok(await (await signIn(next)).c.encryption.revokeDevice(phone.c.device));
      assert.deepEqual([(await files.deviceList()).key, await flags(next)], [key, "linked canLink backup"]);
      await next.c.encryption.backUp(); // which follows the deletion
      await assert.rejects(next.c.encryption.restore(code), { reason: "no_backup" });
    });
  }

  test("a new account key reaches the backup although the call that has published it is aborted", async () => {
    const { phone: lost, id, code } = await backedUp("aborted");
    const phone = await link(lost, await device(lost.user));
    await lost.c.close();
    await phone.c.encryption.backUp();
    const backedUpAt = async () => Number((await phone.c.encryption.account()).backedUpAt ?? 0);
    const [before, aborter] = [await backedUpAt(), new AbortController()];
    phone.incoming = (m) => {
      if (phone.requests.findLast((q) => q.id === m.replyTo)?.setDeviceList) aborter.abort();
      return [m];
    };
    await assert.rejects(phone.c.encryption.revokeDevice(lost.c.device, { signal: aborter.signal }));
    await eventually(async () => (await backedUpAt()) > before, true);
    await phone.c.close();
    await restores(phone.user, id, code);
  });

  test("a device replaces the account key when it signs in after a revocation, and not after a logout", async () => {
    const { phone } = await backedUp("sign-in");
    const [lost, laptop] = [await link(phone, await device(phone.user)), await link(phone, await device(phone.user))];
    const files = await Files.of(parley, phone.user);
    const stolen = await files.deviceList();
    await files.device.c.revoke(lost.c.device);
    await restart(phone);
    await eventually(() => flags(phone), "linked canLink backup renewBackup");
    await phone.c.encryption.backUp(); // which follows the replacement
    const { key, count } = await files.deviceList();
    assert.deepEqual([key === stolen.key, count, await flags(laptop)], [false, 2, "linked backup"]);

    await laptop.c.logOut();
    await eventually(async () => (await phone.c.devices()).length, 2);
    await restart(phone);
    await eventually(() => files.deviceList(), { key, count: 1 });
    await eventually(() => files.list("left/"), []);
  });
});
