// One identity for each user: linking, the backup, revocation and logging out, against the real server.
import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, describe, test } from "node:test";
import type { Progress } from "../src/index.js";
import { agree, Device, messages, shown } from "./encrypted.js";
import { sleep } from "./fake.js";
import { Parley } from "./parley.js";
import { eventually, readable, until } from "./wait.js";

let parley: Parley;
before(async () => (parley = await Parley.start()));
after(() => parley.stop());

const device = (user: string): Promise<Device> => new Device(parley, user).online();
const reads = (d: Device, id: string, want: string[]): Promise<void> => readable(() => shown(d.c, id), want);
const stateOf = async (d: Device) => (await d.c.encryption.account()).state;
const noticesOf = async (d: Device, id: string) => (await d.c.encryption.status(id)).notices.map((n) => `${n.kind} ${n.user}`);

async function pair(name: string): Promise<[Device, Device, string]> {
  const [ann, bob] = [await device("ann-" + name), await device("bob-" + name)];
  const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
  await ann.say(id, "marker-ann");
  await reads(bob, id, ["marker-ann"]);
  await bob.say(id, "marker-bob");
  await reads(ann, id, ["marker-ann", "marker-bob"]);
  await eventually(() => bob.c.encryption.lacking(id, 3), []);
  return [ann, bob, id];
}

/** Returns the contents of the files in the server's data directory, by path. */
function onServer(): Map<string, Buffer> {
  const paths = readdirSync(parley.dir + "/data", { recursive: true, withFileTypes: true })
    .filter((e) => e.isFile())
    .map((e) => join(e.parentPath, e.name));
  return new Map(
    paths.flatMap((path) => {
      try {
        return [[path, readFileSync(path)] as const];
      } catch {
        return []; // it was deleted meanwhile
      }
    }),
  );
}

describe("devices", { concurrency: 4 }, () => {
  test("linking brings the history and its attachments, and keeps the safety number", async () => {
    const [ann, bob, id] = await pair("link");
    const media = await bob.c.upload(id, new Blob(["marker-file"]));
    await bob.c.send(id, "marker-typo", { media: [media] });
    await bob.say(id, "marker-deleted");
    await bob.c.edit(id, 4, "marker-edited");
    await bob.c.react(id, 2, "👍");
    await bob.c.deleteForEveryone(id, [5]);
    await ann.c.setTimer(id, 3600);
    await until("the timer", () => ann.c.conversation(id)!.timer > 0);
    await ann.say(id, "marker-timer");
    const { number, qr } = (await ann.c.encryption.safetyNumber(id, bob.user))!;
    await bob.c.encryption.verify(id, ann.user, qr);

    const laptop = await device(ann.user);
    let changes = 0;
    laptop.c.encryption.onAccount(() => changes++);
    assert.deepEqual(await laptop.c.encryption.account(), { state: "unlinked", canLink: false, backup: false });
    const code = await laptop.c.encryption.linkCode();
    assert.equal(await laptop.c.encryption.linkCode(), code);
    await agree(id, ann, bob, laptop);
    assert.deepEqual((await bob.c.encryption.status(id)).unverified, [{ user: ann.user, device: laptop.c.device }]);
    assert.deepEqual(
      [await noticesOf(bob, id), (await bob.c.encryption.safetyNumber(id, ann.user))!.verified],
      [["device " + ann.user], false],
    );
    await reads(laptop, id, ["<history>", "<history>", "<history>", "<deleted>", "<history>"]);

    const progress: Progress[] = [];
    const linked = laptop.c.encryption.awaitLink({ onProgress: (p) => progress.push(p) });
    const typed = code.toLowerCase().replace(/.{20}/g, "$&\n ");
    assert.equal((await ann.c.encryption.describeLink(typed)).id, laptop.c.device);
    await ann.c.encryption.link(typed);
    await linked;
    assert.deepEqual(progress.at(-1), { phase: "import", done: 3, total: 3 });
    // The archive has three messages. The one under a timer is resent by the other device.
    await reads(laptop, id, ["marker-ann", "marker-bob", "marker-edited", "<deleted>", "marker-timer"]);
    await eventually(
      async () => (await messages(laptop.c, id)).map((m) => [m.own, m.reactions.length]).slice(0, 2),
      [
        [true, 1],
        [false, 0],
      ],
    );
    assert.equal(await (await fetch(await laptop.c.url(id, media))).text(), "marker-file");
    assert.deepEqual([await laptop.c.encryption.account(), changes > 0], [{ state: "linked", canLink: true, backup: false }, true]);
    assert.deepEqual(await bob.c.encryption.safetyNumber(id, ann.user), { number, qr, verified: true });
    assert.deepEqual([await noticesOf(bob, id), (await bob.c.encryption.status(id)).unverified], [[], []]);
    await assert.rejects(ann.c.encryption.link(code), { reason: "used_code" });
    await assert.rejects((await device(ann.user)).c.encryption.link(code), { reason: "used_code" });
  });

  test("a link code of the wrong user, device or kind is refused", async () => {
    const [ann, bob] = [await device("ann-codes"), await device("bob-codes")];
    const [laptop, tablet] = [await device(ann.user), await device(ann.user)];
    await assert.rejects(laptop.c.encryption.awaitLink(), { reason: "no_link" });
    const code = await laptop.c.encryption.linkCode();
    await assert.rejects(bob.c.encryption.link(code), { code: "bad_request", reason: "other_user" });
    await assert.rejects(laptop.c.encryption.link(code), { reason: "unknown_device" });
    await assert.rejects(tablet.c.encryption.link(code), { code: "not_allowed", reason: "not_linked" });
    await assert.rejects(tablet.c.encryption.enableBackup(), { reason: "not_linked" });
    await assert.rejects(ann.c.encryption.link(code.slice(0, -1)), { reason: "mistyped_code" });
    await assert.rejects(laptop.c.encryption.restore(code), { reason: "wrong_code_kind" });
    await assert.rejects(laptop.c.encryption.restore(await bob.c.encryption.enableBackup()), { reason: "no_backup" });
    await assert.rejects(ann.c.encryption.backUp(), { reason: "no_backup" });
    await assert.rejects(laptop.c.encryption.awaitLink({ signal: AbortSignal.timeout(50) }), { name: "TimeoutError" });
    assert.equal(await stateOf(laptop), "unlinked");
  });

  test("both sides of a link resume after a restart", async () => {
    const [ann, bob, id] = await pair("resume");
    await bob.c.close();
    const texts = Array.from({ length: 45 }, (_, i) => String(i).padEnd(55_000, "x"));
    await ann.say(id, ...texts);
    const laptop = await device(ann.user);
    const code = await laptop.c.encryption.linkCode();
    const stopAfterOnePart = (phase: Progress["phase"]) => {
      const stop = new AbortController();
      return { signal: stop.signal, onProgress: (p: Progress) => void (p.phase === phase && p.done > 0 && stop.abort()) };
    };
    await assert.rejects(ann.c.encryption.link(code, stopAfterOnePart("upload")), { name: "AbortError" });
    await ann.c.close();
    await ann.online();
    let losses = 1;
    ann.loses = (m) => !!m.ticket && losses-- > 0;
    await ann.c.encryption.link(code);
    assert.equal(ann.requests.filter((q) => q.putUserFile).length, 3 + 1 + 1 + 1); // the parts, the index, the mark, and the lost ticket

    await assert.rejects(laptop.c.encryption.awaitLink(stopAfterOnePart("import")), { name: "AbortError" });
    await laptop.c.close();
    await laptop.online();
    await laptop.c.encryption.awaitLink();
    await reads(laptop, id, ["marker-ann", "marker-bob", ...texts]);
    const first = ann.requests.find((q) => q.putUserFile)!.putUserFile!.name;
    assert.equal(laptop.requests.filter((q) => q.getUserFile?.name === first).length, 2); // to check it, and to import it
  });

  test("the backup brings back history and identity, without what was deleted since", async () => {
    const [ann, bob, id] = await pair("backup");
    const { number } = (await bob.c.encryption.safetyNumber(id, ann.user))!;
    const code = await ann.c.encryption.enableBackup();
    await ann.say(id, "marker-later");
    await ann.c.edit(id, 2, "marker-edited");
    const sent = ann.requests.length;
    await ann.c.logOut();
    assert.equal(await ann.stored(), "");
    assert.equal(ann.requests.slice(sent).filter((q) => q.putUserFile).length, 2); // one part, and the index
    await bob.c.deleteForEveryone(id, [3]);

    const phone = await device(ann.user);
    assert.deepEqual([await stateOf(phone), (await phone.c.devices()).length], ["unlinked", 1]);
    await phone.c.encryption.restore(code);
    assert.doesNotMatch(await phone.stored(), /marker-bob/);
    await reads(phone, id, ["marker-edited", "<deleted>", "marker-later"]);
    const { state, canLink, backup } = await phone.c.encryption.account();
    assert.deepEqual([state, canLink, backup], ["linked", true, true]);
    await agree(id, phone, bob);
    // Once the old device has left the group.
    await eventually(async () => (await bob.c.encryption.safetyNumber(id, ann.user))!.number, number);
    await eventually(() => noticesOf(bob, id), []);

    await phone.say(id, "marker-phone");
    await phone.c.encryption.backUp();
    const laptop = await device(ann.user);
    await laptop.c.encryption.restore(code);
    await reads(laptop, id, ["marker-edited", "<deleted>", "marker-later", "marker-phone"]);
    await laptop.c.encryption.disableBackup();
    await assert.rejects(phone.c.encryption.backUp(), { reason: "no_backup" });
    assert.equal((await phone.c.encryption.account()).backup, false);
  });

  test("a damaged or older backup is refused, and changes nothing", async () => {
    const [ann, , id] = await pair("damaged");
    const code = await ann.c.encryption.enableBackup();
    const phone = await device(ann.user);
    const files = new Map<string, Buffer>();
    const serve = (change: (name: string, file: Buffer) => Buffer | undefined) => {
      phone.incoming = (m) => {
        const name = phone.requests.findLast((q) => q.id === m.replyTo)?.getUserFile?.name;
        const file = name && m.ticket && files.has(name) && change(name, files.get(name)!);
        return [file ? { ...m, ticket: { ...m.ticket!, url: `data:application/octet-stream;base64,${file.toString("base64")}` } } : m];
      };
    };
    const stored = [...onServer().values()];
    for (const { putUserFile: q } of ann.requests) {
      const file =
        q && stored.find((bytes) => bytes.length === q.size && Buffer.from(q.sha256).equals(createHash("sha256").update(bytes).digest()));
      if (file) files.set(q.name, file);
    }
    assert.equal(files.size, 2);
    for (const target of files.keys()) {
      for (const change of [
        (f: Buffer) => f.subarray(0, -1),
        (f: Buffer) => Buffer.from(f.map((b, i) => b ^ Number(i === 300))),
        () => Buffer.alloc(0),
      ]) {
        serve((name, file) => (name === target ? change(file) : undefined));
        await assert.rejects(phone.c.encryption.restore(code), { code: "bad_request", reason: "damaged" });
      }
    }
    assert.deepEqual(
      [await phone.c.encryption.account(), /marker/.test(await phone.stored())],
      [
        {
          state: "unlinked",
          canLink: false,
          backup: false,
        },
        false,
      ],
    );

    serve(() => undefined);
    await ann.say(id, "marker-newer");
    await ann.c.encryption.backUp();
    await phone.c.encryption.restore(code);
    serve((_, file) => file);
    await assert.rejects(phone.c.encryption.restore(code), { reason: "older" });
  });

  test("a backup that exceeds the quota leaves no files", async () => {
    const [ann] = await pair("quota");
    const error = { code: 2014, name: "over_quota", message: "", expected: 0, retryAfterMs: 0 };
    const isIndex = (id: number) => ann.requests.findLast((q) => q.id === id)?.putUserFile?.name.endsWith("/index");
    let files: string[] | undefined;
    ann.incoming = (m) => {
      files = m.userFiles?.files.map(({ name }) => name) ?? files;
      return [m.ticket && isIndex(m.replyTo) ? { replyTo: m.replyTo, error } : m];
    };
    await assert.rejects(ann.c.encryption.enableBackup(), { code: "over_quota" });
    await assert.rejects(ann.c.encryption.enableBackup(), { code: "over_quota" });
    assert.deepEqual(files, []); // when the second began
  });

  test("revoking a linked device replaces the account key and the recovery code", async () => {
    const [ann, bob, id] = await pair("revoke");
    const old = await ann.c.encryption.enableBackup();
    const tokens = [parley.token(ann.user), parley.token(ann.user)];
    const [lost, stranger] = await Promise.all(tokens.map((token) => new Device(parley, ann.user).online({ token: () => token })));
    await lost!.c.encryption.restore(old);
    await agree(id, ann, bob, lost!, stranger!);
    assert.equal(await ann.c.encryption.revokeDevice(stranger!.c.device), undefined);
    const { number } = (await bob.c.encryption.safetyNumber(id, ann.user))!;
    const code = await ann.c.encryption.revokeDevice(lost!.c.device);
    await ann.say(id, "after");
    await agree(id, ann, bob);
    assert.notEqual((await bob.c.encryption.safetyNumber(id, ann.user))!.number, number);
    await eventually(() => noticesOf(bob, id), ["identity " + ann.user]);
    const phone = await device(ann.user);
    await ann.c.encryption.backUp(); // which follows the deletion
    await assert.rejects(phone.c.encryption.restore(old), { reason: "no_backup" });
    await phone.c.encryption.restore(code!);
    assert.equal(await stateOf(phone), "linked");
  });

  test("a device that logs out or is revoked stops counting as unverified without a further message", async () => {
    const [ann, bob, id] = await pair("gone");
    const { number, qr } = (await ann.c.encryption.safetyNumber(id, bob.user))!;
    await bob.c.encryption.verify(id, ann.user, qr);
    const laptop = await device(ann.user);
    await laptop.c.encryption.restore(await ann.c.encryption.enableBackup());
    await agree(id, ann, bob, laptop);
    await laptop.c.logOut();
    assert.deepEqual(await bob.c.encryption.safetyNumber(id, ann.user), { number, qr, verified: true });

    const token = parley.token(ann.user);
    const stranger = await new Device(parley, ann.user).online({ token: () => token });
    await agree(id, ann, bob, stranger);
    await ann.c.encryption.revokeDevice(stranger.c.device);
    await eventually(async () => (await bob.c.encryption.status(id)).unverified, []);
  });

  test("a user who has lost everything gets a new key, and contacts get one notice", async () => {
    const [ann, bob, id] = await pair("reset");
    await ann.c.logOut();
    const second = await device(ann.user);
    assert.equal(await stateOf(second), "linked");
    await agree(id, second, bob);
    await eventually(() => noticesOf(bob, id), ["identity " + ann.user]);
    const third = await device(ann.user);
    await third.c.encryption.resetIdentity();
    assert.deepEqual([await stateOf(second), await stateOf(third)], ["unlinked", "linked"]);
  });

  test("logging out says what is unsent", async () => {
    const [ann, bob, id] = await pair("unsent");
    await ann.c.send(id, "failed", { media: ["00".repeat(16)] });
    await assert.rejects(ann.c.logOut(), { reason: "unsent" });
    assert.deepEqual([ann.c.drafts(id).length, await stateOf(ann)], [1, "linked"]);
    await ann.c.send(id, "queued");
    await ann.c.logOut({ force: true });
    await reads(bob, id, ["marker-ann", "marker-bob", "queued"]);
    await bob.say(id, "alone");
    assert.deepEqual((await bob.c.encryption.status(id)).waitingFor, [ann.user]);
  });

  test("a device that is logging out confirms nothing that its backup lacks, and stays linked if that fails", async () => {
    const [ann, bob, id] = await pair("stay");
    // The withdrawal gets no answer at first, and then a refusal.
    let withdrawal = 0;
    ann.outgoing = (q) => {
      if (q.withdrawDevice) [withdrawal, q.withdrawDevice] = [q.id, undefined];
    };
    ann.incoming = (m) => (withdrawal > 0 && m.replyTo === withdrawal ? [] : [m]);
    const failed = assert.rejects(ann.c.logOut(), { code: "not_allowed" });
    await until("the withdrawal", () => withdrawal > 0);
    const sent = ann.requests.length;
    await bob.say(id, "late");
    await reads(ann, id, ["marker-ann", "marker-bob", "late"]);
    await sleep(1_500); // longer than a note waits
    assert.deepEqual(
      ann.requests.slice(sent).filter((q) => q.sendNote),
      [],
    );
    const error = { code: 2002, name: "not_allowed", message: "", expected: 0, retryAfterMs: 0 };
    ann.incoming = (m) => (m.devices ? [m, { replyTo: withdrawal, error }] : [m]);
    await ann.c.devices();
    await failed;
    assert.equal(await stateOf(ann), "linked");
    await eventually(() => bob.c.encryption.lacking(id, 4), []);
  });

  test("the operator's choice about encryption is shown, and a report has only the quotes that the app passes", async () => {
    const [ann, , id] = await pair("report");
    await ann.c.report(id, [3], "spam");
    await ann.c.report(id, [3], "spam", ["quoted"]);
    assert.deepEqual(
      ann.requests.flatMap((q) => (q.report ? [q.report.quotes] : [])),
      [[], ["quoted"]],
    );
    const laptop = new Device(parley, ann.user);
    laptop.incoming = (m) => [m.welcome ? { ...m, welcome: { ...m.welcome, cannotEncrypt: true } } : m];
    await laptop.online();
    assert.deepEqual([ann.c.connection.cannotEncrypt, laptop.c.connection.cannotEncrypt], [undefined, true]);
  });

  test("encryption works if the server refuses device lists and notes", async () => {
    const [ann, bob] = [new Device(parley, "ann-old"), new Device(parley, "bob-old")];
    for (const d of [ann, bob]) {
      d.outgoing = (q) => Object.assign(q, { getDeviceLists: undefined, setDeviceList: undefined, sendNote: undefined });
    }
    await (await parley.online(bob.user)).close();
    await ann.online();
    const { id } = await ann.c.createDirect(bob.user, { encrypted: true });
    await ann.c.send(id, "queued");
    await eventually(async () => (await ann.c.encryption.status(id)).waitingFor, [bob.user]);
    assert.deepEqual([ann.c.drafts(id)[0]!.status, await stateOf(ann)], ["queued", "none"]);
    await assert.rejects(ann.c.encryption.enableBackup(), { code: "unsupported" });
    await bob.online();
    await reads(bob, id, ["queued"]);
    await bob.c.markRead(id);
    await eventually(() => ann.c.conversation(id)!.tick(2), "read");
    await bob.c.logOut();
  });
});

test("no text is anywhere on the server, archives included", () => {
  const all = [...onServer()];
  assert.ok(all.some(([, bytes]) => bytes.includes("age-encryption.org/v1")));
  assert.deepEqual(
    all.filter(([, bytes]) => bytes.includes("marker-")).map(([path]) => path),
    [],
  );
});
